about   = "The agent is frozen for 50 seconds: it accepts connections, and does not answer."
servers = 1
clients = 1

step { at = "5s"  for = "50s"  pause = "clients" }
