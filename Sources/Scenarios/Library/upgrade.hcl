summary        = "A standard rolling upgrade: followers, the leader, then client agents. Each server becomes a voter again before the next one stops."
servers        = 3
clients        = 2
consul_version = "1.16"
duration       = "3m"

load "orders" { writers = 2  rate = "1/s"  keys = "orders/" }

step { at = "5s"  upgrade = "all"  to = "1.22" }

# A writer waits for the restart of its own client agent.
expect { that = "outage of orders < 8s" }
expect { that = "elections = 1" }
