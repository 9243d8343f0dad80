summary = "Two of three servers are lost permanently. An operator recovers the third with peers.json, then replaces the others."
servers = 3
clients = 2

given { register = "web"  instances = 2 }

load "orders" { writers  = 4  rate    = "1/s"  keys = "orders/" }
load "shop"   { watchers = 4  service = "web" }

step "loss"        { at = "5s"   crash   = "s2,s3" }
step "recovery"    { at = "45s"  recover = "s1" }
step "replacement" { at = "70s"  restart = "s2,s3"  wipe_data = true }

expect { always = "backends of shop = 2" }
expect { after  = "recovery"  that = "leader elected"  within = "11s" }
