summary = "A lock holder freezes for a minute. Another client takes over, and the first one notices when it resumes."
servers = 3
clients = 3

load "jobs" { lockers = 3  lock = "jobs/lock"  hold_time = "2m"  ttl = "10s" }

step { at = "10s"  stop = "jobs"  clients = 1  for = "1m" }

expect { always = "holders of jobs <= 1" }
expect { that   = "holders of jobs = 1"  within = "40s" }
