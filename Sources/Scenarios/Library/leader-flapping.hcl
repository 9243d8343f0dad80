summary = "One leader after another crashes and restarts. Writers back off between retries. Most writes succeed, and none is lost."
servers  = 3
clients  = 3
duration = "4m"

load "orders" { writers = 3  rate = "2/s"        keys  = "orders/" }
load "jobs"   { lockers = 3  lock = "jobs/lock"  hold_time = "20s" }

step "flapping" { at = "5s"  crash = "leader"  for = "20s"  times = 5  every = "40s" }

expect { that   = "leader elected"  within = "20s" }
expect { that   = "errors of orders < 45%" }
expect { that   = "requests of orders < 20/s" }
expect { always = "holders of jobs <= 1" }
expect { after  = "flapping"  that = "holders of jobs = 1"  within = "1m" }
