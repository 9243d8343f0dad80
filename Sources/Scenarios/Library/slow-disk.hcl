summary = "Each write to the leader's disk takes 500ms. Writes slow down, but the leader stays in place and service lookups remain fast."
servers = 3
clients = 2

given { register = "web"  instances = 3 }

load "orders" { writers   = 5  rate    = "1/s"  keys = "orders/" }
load "shop"   { resolvers = 5  service = "web" }

step { at = "5s"  slow_disk = "leader"  latency = "500ms"  for = "30s" }

expect { that  = "slowest of orders < 2s" }
expect { that  = "slowest of shop < 100ms" }
expect { never = "no leader" }
expect { that  = "elections = 0" }
