about   = "Two of three servers crash for 30 seconds. Requests wait for a leader, and then fail."
servers = 3
clients = 1

step { at = "5s"  crash = "followers"  for = "30s" }
