summary = "The servers lose all data, and a backup is restored. The index goes backwards, so clients must reset theirs or miss changes."
servers = 3
clients = 2

given { put  = "color"  value = "blue" }
given { save = "backup" }

load "pages" { watchers = 10  key = "color" }

step { at    = "2s"              put     = "visits"   value     = "many"  times = 300  every = "15ms" }
step { at    = "8s"              put     = "color"    value     = "red" }
step { at    = "10s"             restart = "servers"  wipe_data = true }
step { after = "leader elected"  restore = "backup" }
step { at    = "12m"             put     = "color"    value     = "green" }

# A blocking query on the old index returns after five minutes. If it times out first, the client retries it once.
expect { at   = "690s"  that = "outdated of pages = 0"  within = "500ms" }
expect { that = "value of color = green" }
