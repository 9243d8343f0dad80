summary = "The servers restart one at a time, the leader last. Each becomes a voter again before the next one stops, so quorum is never lost."
servers = 3
clients = 2

load "orders" { writers = 4  rate = "1/s"  keys = "orders/" }

step { at = "5s"  crash = "servers"  for = "20s"  rolling = true }

expect { that = "leader elected"  within = "20s" }
expect { that = "elections = 1" }
# The writers back off, so their outage is longer than the election.
expect { that = "outage of orders < 40s" }
