summary = "A firewall blocks port 8300 for a client agent. Its node and its service stay healthy, but none of its requests work."
servers = 3
clients = 2

instances "web" { count = 2 }

load "orders" { writers = 2  rate = "1/s"  keys = "orders/"  via = "c1" }

step { at = "10s"  partition = [["c1"]]  only = "rpc"  for = "1m" }

expect { always = "instances of web = 2" }
expect { that   = "outage of orders > 30s" }
