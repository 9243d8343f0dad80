summary = "The leader's disk is full, so it steps down on the next write. It may win a few more elections before another server takes over."
servers  = 3
clients  = 2
duration = "195s"

load "orders" { writers = 4  rate = "1/s"  keys = "orders/" }

step { at = "5s"  fill_disk = "leader"  for = "3m" }

expect { that = "leader elected"  within = "2m" }
expect { that = "errors of orders < 50%" }
