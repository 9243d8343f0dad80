summary = "One server fails every request but looks healthy to its peers. Clients barely notice, because their agents switch servers."
servers  = 3
clients  = 3
duration = "75s"

load "orders" { writers = 6  rate = "1/s"  keys = "orders/" }

step { at = "5s"  fail = "gray-server"  for = "1m" }

expect { that = "outage of orders < 2s" }
expect { that = "errors of orders < 2%" }
