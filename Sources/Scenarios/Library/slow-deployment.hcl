summary = "A deployment registers 50 instances while the catalog is slow. All of them soon appear, and clients see them."
servers  = 3
clients  = 2
duration = "75s"

load "web"  { registrars = 50  service = "web"  at = "10s" }
load "shop" { watchers   = 10  service = "web" }

step { at = "5s"  slow_disk = "servers"  latency = "200ms"  for = "1m" }

expect { at   = "10s"  that = "instances of web = 50"  within = "30s" }
expect { at   = "10s"  that = "backends of shop = 50"  within = "30s" }
expect { that = "errors of web < 1%" }
