summary = "Most servers die, so there is no leader. A page is due within two minutes."
clients = 3

given { register = "web"  instances = 3 }

step "healthy" { advance = "1m" }
step "outage"  { crash = "majority"  for = "3m" }

expect { during = "healthy"  never = "alerts > 0" }
expect { during = "outage"   that = "alerts > 0"  within = "2m" }
