summary = "All instances of a service fail their checks. A page is due within two minutes."
clients = 3

instances "web" { count = 3 }

step "healthy" { advance = "1m" }
step "outage"  { crash = "web"  for = "3m" }

expect { during = "healthy"  never = "alerts > 0" }
expect { during = "outage"   that = "alerts > 0"  within = "2m" }
