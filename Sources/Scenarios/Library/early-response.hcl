summary = "Blocking queries return immediately without changes. Clients back off instead of spinning, and still see updates."
servers = 3
clients = 2

given { register = "web"  instances = 3 }

load "shop" { watchers = 4  service = "web" }

step { at = "5s"   fail     = "early-response"  for       = "6s" }
step { at = "6s"   register = "web"           instances = 4 }
step { at = "9s"   register = "web"           instances = 5 }

expect { that = "requests of shop < 20/s" }
expect { that = "outdated of shop = 0"  within = "5s" }
