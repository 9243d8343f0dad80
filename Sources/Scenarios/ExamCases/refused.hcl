about   = "The agent crashes, and comes back after 30 seconds. Connections are refused meanwhile."
servers = 1
clients = 1

step { at = "5s"  for = "30s"  crash = "clients" }
