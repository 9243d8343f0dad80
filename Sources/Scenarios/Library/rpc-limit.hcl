summary  = "An import job floods Consul with writes. Its own agent rejects the excess, so the servers' rate limit does not delay other clients."
servers  = 3
clients  = 2
duration = "20s"

config {
  limits {
    rpc_rate      = 10
    rpc_max_burst = 10
    request_limits { mode = "enforcing"  write_rate = 20  read_rate = 100 }
  }
}

load "import" { writers = 20  rate = "5/s"  keys = "import/"  via = "c1" }
load "orders" { writers = 3   rate = "1/s"  keys = "orders/"  via = "c2" }

expect { that = "slowest of orders < 1s" }
expect { that = "errors of orders = 0" }
expect { that = "errors of import > 10%" }
