summary = "The leader crashes while clients look up a service in DNS. They still get all addresses, because followers serve stale reads."
servers = 3
clients = 3

given { register = "web"  instances = 3 }

load "shop" { resolvers = 6  service = "web"  rate = "2/s" }

step { at = "5s"  crash = "leader"  for = "15s" }

expect { always = "backends of shop = 3" }
expect { that   = "outage of shop < 2s" }
