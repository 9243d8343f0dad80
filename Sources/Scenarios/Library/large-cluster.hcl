summary = "The leader of a 300-agent cluster crashes during a deployment. All watchers soon see the new instances."
servers = 3
clients = 300

given { register = "web"  instances = 50 }

load "shop"   { watchers = 300  service = "web" }
load "config" { readers  = 10   keys    = "config/" }

step { at = "5s"  crash    = "leader"  for       = "30s" }
step { at = "6s"  register = "web"     instances = 5  times = 10  every = "1s" }

expect { that = "leader elected"        within = "20s" }
expect { that = "outdated of shop = 0"  within = "30s" }
