summary        = "Each server stops as soon as the previous one is running again. That one is not a voter yet, so the two live servers have no quorum."
servers        = 3
clients        = 2
consul_version = "1.16"
duration       = "150s"

load "orders" { writers = 2  rate = "1/s"  keys = "orders/" }

step { at = "5s"  upgrade = "all"  to = "1.22"  waits = false }

expect { that = "outage of orders > 15s" }
