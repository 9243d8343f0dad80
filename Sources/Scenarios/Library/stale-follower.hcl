summary = "The followers apply changes ten seconds late. Service watches can be that stale, but key watches are always up to date."
servers = 3

given { register = "web"    instances = 3 }
given { put      = "color"  value     = "blue" }

load "shop"  { watchers = 6  service = "web" }
load "pages" { watchers = 6  key     = "color" }

step { at = "5s"   lag      = "followers"  time      = "10s"  for = "30s" }
step { at = "10s"  register = "web"        instances = 4 }
step { at = "10s"  put      = "color"      value     = "green" }

expect { that = "outdated of shop = 0"   within = "11s" }
expect { that = "outdated of pages = 0"  within = "500ms" }
