summary = "All servers go down while 100 clients watch a service. The clients reconnect with jitter and soon catch up."
servers = 3
clients = 4

given { register = "web"  instances = 3 }

load "shop" { watchers = 100  service = "web" }

step "outage"  { at = "5s"   crash = "servers"  for       = "15s" }
step "failure" { at = "15s"  mark  = "web"      instances = 1  status = "critical" }

expect { that  = "requests < 400/s" }
expect { after = "outage"  that = "outdated of shop = 0"  within = "20s" }
