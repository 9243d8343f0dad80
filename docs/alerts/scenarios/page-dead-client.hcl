summary = "A client node dies. Its services' own checks stay passing. A page is due within two minutes."
clients = 3

given { register = "web"  instances = 3 }

step "healthy" { advance = "1m" }
step "outage"  { crash = "machine:c2"  for = "3m" }

expect { during = "healthy"  never = "alerts > 0" }
expect { during = "outage"   that = "alerts > 0"  within = "2m" }
