summary = "All client agents lose the servers for 20 seconds, so all sessions are invalidated. Workers stop in time, and one soon reacquires the lock."
servers = 3
clients = 3

load "jobs" { lockers = 20  lock = "jobs/lock"  hold_time = "2m" }

step "cut" { at = "10s"  partition = [["servers"], ["clients"]]  for = "20s" }

expect { always = "holders of jobs <= 1" }
# The agents try to reconnect every 30 seconds, and an attempt that began during the partition can take 10 seconds to fail.
expect { after  = "cut"  that = "holders of jobs = 1"  within = "45s" }
