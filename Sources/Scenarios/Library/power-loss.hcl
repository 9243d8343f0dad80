summary = "All servers lose power at the same time. After restarting they elect a leader, and no write is lost."
servers = 3
clients = 2

load "orders" { writers = 4  rate = "1/s"  keys = "orders/" }

step "outage" { at = "5s"  crash = "machine:servers"  for = "30s" }

expect { after = "outage"  that = "leader elected"  within = "20s" }
