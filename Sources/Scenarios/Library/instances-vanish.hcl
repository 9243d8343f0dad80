summary = "An operator removes a live node from the catalog. Its services return within two minutes, and clients keep using them meanwhile."
servers = 3
clients = 1

given { register = "web"  instances = 3 }

load "shop" { watchers = 10  service = "web" }

step { at = "5s"  request = "PUT /v1/catalog/deregister"  body = { Node = "c1" } }

expect { always = "backends of shop >= 1" }
expect { that   = "instances of web = 3"  within = "2m" }
