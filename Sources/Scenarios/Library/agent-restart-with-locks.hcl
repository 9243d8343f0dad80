summary = "A graceful restart of the client agents invalidates their sessions, and the lock is unavailable for 15 seconds. It would survive kill -9."
servers = 3
clients = 2

load "jobs" { lockers = 2  lock = "jobs/lock"  hold_time = "2m"  ttl = "10s" }

step { at = "5s"  restart = "clients"  graceful = true }

expect { always = "holders of jobs <= 1" }
# The holder notices the loss at its next renewal. The lock-delay starts before that.
expect { after = "holders of jobs = 0"  that = "holders of jobs = 1"  within = "20s" }
