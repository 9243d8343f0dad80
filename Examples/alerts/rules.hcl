summary = "An alert fires within two minutes when a node dies, and none during a rolling restart."
clients = 2

prometheus { rules = ["rules.yml"]  exporter = true }

step "restart" { at = "10s"  restart = "servers"  graceful = true  down = "20s"  rolling = "1m" }
step "loss"    { crash = "machine:c2"  for = "3m" }

expect { during = "restart"  never = "alerts > 0" }
expect { during = "loss"     that = "alerts of NodeDown{node='c2'} = 1"  within = "2m" }
