summary = "The agent crashes and restarts after 30 seconds. Meanwhile, connections are refused."
servers = 1
clients = 1

step { at = "5s"  for = "30s"  crash = "{agent}" }
