summary = "Heavy packet loss makes healthy nodes and their services appear failed. Clients keep their last known instances."
servers = 3
clients = 6

given { register = "web"  instances = 6 }

load "shop" { watchers = 6  via = "servers"  service = "web" }

step "storm" { at = "5s"  lose = "clients"  ratio = 0.98  for = "90s" }

expect { never  = "no leader" }
expect { always = "backends of shop >= 1" }
expect { after  = "storm"  that = "instances of web = 6"  within = "60s" }
expect { after  = "storm"  that = "outdated of shop = 0"  within = "60s" }
