summary = "The leader's clock runs fast, which shortens session TTLs and lock-delays. Partitioned workers still release their lock in time."
servers = 3
clients = 2

load "jobs" { lockers = 2  lock = "jobs/lock"  hold_time = "1m" }

step { at   = "5s"   skew_clock = "leader"  rate = 1.3 }
step { at   = "20s"  partition  = [["c1"]]  for  = "40s" }
step { wait = "40s"  partition  = [["c2"]]  for  = "40s" }

expect { always = "holders of jobs <= 1" }
expect { that   = "holders of jobs = 1"  within = "25s" }
