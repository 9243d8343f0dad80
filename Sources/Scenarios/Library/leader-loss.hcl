summary = "The leader crashes under load. Another server takes over in about ten seconds, and no write is lost."
servers = 3
clients = 2

given { register = "web"  instances = 3 }

load "orders" { writers  = 5  rate    = "2/s"  keys = "orders/" }
load "shop"   { watchers = 5  service = "web" }

step { at    = "5s"              crash    = "leader"  for       = "30s" }
step { after = "leader elected"  register = "web"     instances = 4 }

expect { that = "leader elected"        within = "20s" }
expect { that = "outdated of shop = 0"  within = "5s" }
# The writers back off, so their outage is longer than the election.
expect { that = "outage of orders < 40s" }
