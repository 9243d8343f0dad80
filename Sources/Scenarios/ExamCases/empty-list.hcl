about    = "Consul's lists are empty for 30 seconds, although nothing has changed."
servers  = 1
concerns = "services"

step { at = "5s"  for = "30s"  wire = { match = { method = "GET" }  action = "empty_list"  also_waiting = true } }

# Blocking queries do not notice by themselves. In the end, a change brings the whole lists.
step { at = "6s"   fail       = "watches-abandoned" }
step { at = "36s"  register   = "{service}" }
step { at = "37s"  deregister = "{service}" }
