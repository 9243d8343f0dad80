summary = "Heavy packet loss makes healthy nodes and their services appear failed. Clients keep their last known instances."
servers = 3
clients = 6

given { register = "web"  instances = 6 }

load "shop" { watchers = 6  service = "web" }

step "storm" { at = "5s"  lose = "clients"  ratio = 0.7  for = "12s"  times = 3  every = "20s" }

expect { never  = "no leader" }
expect { always = "backends of shop >= 1" }
expect { after  = "storm"  that = "instances of web = 6"  within = "20s" }
expect { after  = "storm"  that = "outdated of shop = 0"  within = "20s" }
