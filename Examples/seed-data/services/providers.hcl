services {
  id      = "ai-provider-1"
  name    = "ai-provider"
  address = "127.0.0.1"
  port    = 9001
  tags    = ["ai"]
  meta    = { model_name = "small" }
  check { ttl = "8760h"  status = "passing" }
}

services {
  id      = "ai-provider-2"
  name    = "ai-provider"
  address = "127.0.0.1"
  port    = 9002
  tags    = ["ai"]
  meta    = { model_name = "large" }
  check { ttl = "8760h"  status = "passing" }
}
