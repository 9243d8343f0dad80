summary = "Our own monitor pages within two minutes when a node dies, and not during a rolling restart."
clients = 2

receiver "pager" {}
program "monitor" { command = "./monitor.py http://$PAGER_ADDR/" }

step "restart" { at = "10s"  restart = "servers"  graceful = true  down = "20s"  rolling = "1m" }
step "loss"    { crash = "machine:c2"  for = "3m" }

expect { during = "restart"  never = "calls of pager > 0" }
expect { during = "loss"     that = "calls of pager containing 'c2 is down' = 1"  within = "2m" }
