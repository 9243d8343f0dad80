summary = "All servers but one are down for 30 seconds. Requests wait for a leader, then fail."
servers = 3
clients = 1

step { at = "5s"  crash = "followers"  for = "30s" }
