summary = "The leader can send to the other servers but receives nothing from them. It steps down, and another server takes over."
servers  = 3
clients  = 2
duration = "45s"

load "orders" { writers = 5  rate = "2/s"  keys = "orders/" }

step { at = "5s"  partition = ["followers"]  to = ["leader"]  for = "30s" }

expect { that = "leader elected"  within = "20s" }
expect { that = "errors of orders < 65%" }
