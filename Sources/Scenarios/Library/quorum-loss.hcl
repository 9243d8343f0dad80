summary = "Two of three servers are down for 30 seconds. Writes fail, but clients still discover services and read settings."
servers = 3
clients = 2

given { register = "web"  instances = 2 }

load "orders"   { writers   = 4  rate    = "1/s"  keys = "orders/" }
load "settings" { readers   = 4  rate    = "1/s"  keys = "orders/"  consistency = "stale" }
load "shop"     { watchers  = 4  service = "web" }
load "proxies"  { resolvers = 4  service = "web" }

step "outage" { at = "5s"  crash = "majority"  for = "30s" }

expect { always = "backends of shop = 2" }
expect { always = "backends of proxies = 2" }
# Until gossip marks the dead servers as failed, each failed write can make an agent switch back to one of them.
expect { that   = "outage of settings < 25s" }
expect { after  = "outage"  that = "leader elected"  within = "20s" }
