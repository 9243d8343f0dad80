# These TTL checks pass without a running service. An HTTP check would probe its target, as in Consul.

services {
  name    = "ish-chat-api"
  address = "127.0.0.1"
  port    = 8000
  tags    = ["api", "ish-chat"]
  check { ttl = "8760h"  status = "passing" }
}

services {
  name    = "api-gateway"
  address = "127.0.0.1"
  port    = 8001
  tags    = ["core"]
  check { ttl = "8760h"  status = "passing" }
}

services {
  name    = "instance-manager"
  address = "127.0.0.1"
  port    = 8002
  tags    = ["core"]
  check { ttl = "8760h"  status = "passing" }
}

services {
  name    = "router"
  address = "127.0.0.1"
  port    = 8003
  tags    = ["core"]
  check { ttl = "8760h"  status = "passing" }
}

services {
  name    = "load-balancer"
  address = "127.0.0.1"
  port    = 8004
  tags    = ["core"]
  check { ttl = "8760h"  status = "passing" }
}
