summary        = "The leader is upgraded first. A server on the old release takes over, so more than one election interrupts writes."
servers        = 3
clients        = 2
consul_version = "1.16"
duration       = "1m"

load "orders" { writers = 2  rate = "1/s"  keys = "orders/" }

step { at = "5s"  upgrade = "leader"  to = "1.22"  times = 2  every = "5s" }

expect { that = "elections >= 2" }
expect { that = "errors of orders > 0" }
