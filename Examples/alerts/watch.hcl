summary = "A watch pages within two minutes when a client node dies, and not during a rolling restart."
clients = 2

receiver "pager" {}

config {
  # A watch has no grace period, so this one leaves out the servers, which are critical while they restart.
  watches = [{
    type         = "checks"
    state        = "critical"
    filter       = "Node matches `^c`"
    handler_type = "http"
    http_handler_config { path = "http://pager/" }
  }]
}

step "restart" { at = "10s"  restart = "servers"  graceful = true  down = "20s"  rolling = "1m" }
step "loss"    { crash = "machine:c2"  for = "3m" }

# A watch also calls with an empty list, for example when its agent starts.
expect { during = "restart"  never = "calls of pager containing critical > 0" }
expect { during = "loss"     that = "calls of pager containing critical and c2 >= 1"  within = "2m" }
