summary = "The catalog takes seconds to respond. Clients keep their last known instances and still detect failing ones quickly."
servers = 3
clients = 2

given { register = "web"  instances = 3 }

load "shop" { watchers = 10  service = "web" }

step { at = "5s"   wire = { match = { path = "/v1/health/*" }  action = { delay = { from = "2s"  to = "4s" } } } }
step { at = "20s"  mark = "web"  instances = 1  status = "critical" }
step { at = "21s"  mark = "web"  instances = 2  status = "critical" }

expect { always = "backends of shop >= 1" }
expect { that   = "outdated of shop = 0"  within = "5s" }
