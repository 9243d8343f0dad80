summary = "An instance flaps between passing and critical. Clients see each change immediately and keep using the other instances."
servers = 3
clients = 2

given { register = "web"  instances = 3 }

load "shop" { watchers = 10  service = "web" }

step { at = "5s"  mark = "web"  instances = 1  status = "critical"  times = 10  every = "4s" }
step { at = "7s"  mark = "web"  instances = 1  status = "passing"   times = 10  every = "4s" }

expect { always = "backends of shop >= 2" }
expect { that   = "outdated of shop = 0"  within = "500ms" }
