summary = "Restarting a Consul agent removes all its services for about 15 seconds, although they are healthy."
servers = 3
clients = 1

instances "web" { count = 20 }

load "shop" { callers = 10  service = "web"  rate = "2/s"  via = "servers" }

step { at = "5s"  leave = "c1"  for = "5s" }

expect { that = "errors of shop > 0" }
expect { that = "instances of web = 20"  within = "17s" }
