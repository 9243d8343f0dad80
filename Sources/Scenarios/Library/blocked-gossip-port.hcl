summary = "A firewall blocks port 8301 for a client agent. Its node fails and its worker loses the lock, but its writes still succeed."
servers = 3
clients = 2

load "orders" { writers = 2  rate = "1/s"        keys = "orders/"  via = "c1" }
load "jobs"   { lockers = 1  lock = "jobs/lock"  hold_time = "5m"  via = "c1" }

step { at = "10s"  partition = [["c1"]]  only = "gossip"  for = "20s" }

expect { after = "holders of jobs = 0"  that = "holders of jobs = 1"  within = "90s" }
# A few writes can fail after the partition, when the agent spreads its belief that the servers have failed.
expect { that  = "outage of orders < 18s" }
