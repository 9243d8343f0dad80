summary = "The leader is cut off from the other servers, but not from its clients. No acknowledged write is lost, and no read is stale."
servers  = 3
duration = "45s"

load "orders" { writers = 6  rate = "2/s"  keys = "orders/" }
load "audit"  { readers = 6  rate = "2/s"  keys = "orders/"  consistency = "consistent" }

step { at = "5s"  lose = "leader"  to = "followers"  ratio = 1  for = "30s" }

expect { that = "leader elected"  within = "20s" }
# A third of the clients use the old leader, and all of them wait for the election.
expect { that = "errors of orders < 60%" }
expect { that = "errors of audit < 60%" }
