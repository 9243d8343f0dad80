summary = "A firewall blocks port 8301 for a client agent. Its node fails and its worker loses the lock, but its writes still succeed."
servers = 3
clients = 2
duration = "30s"

load "orders" { writers = 2  rate = "1/s"        keys = "orders/"  via = "c1" }
load "jobs"   { lockers = 1  lock = "jobs/lock"  hold_time = "5m"  via = "c1" }

step { at = "10s"  partition = [["c1"]]  only = "gossip"  for = "20s" }

expect { at = "10s"  that = "holders of jobs = 0"  within = "15s" }
expect { that = "errors of orders = 0" }
