summary = "Services change while all servers are down. The agents sync the changes to the catalog soon after the outage."
servers = 3
clients = 2

given { register = "web"  instances = 4 }

step "outage"  { at = "5s"   crash      = "servers"  for       = "30s" }
step "retreat" { at = "15s"  deregister = "web"      instances = 1 }
step "release" { at = "20s"  register   = "api"      instances = 2 }

expect { after = "outage"  that = "instances of web = 3"  within = "40s" }
expect { after = "outage"  that = "instances of api = 2"  within = "40s" }
