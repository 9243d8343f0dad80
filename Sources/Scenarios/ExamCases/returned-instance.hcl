about    = "An instance of a service crashes, and is back after 15 seconds."
servers  = 1
concerns = "calls to services"
lasts    = "100s"

step { at = "5s"  for = "15s"  crash = "{service}-1" }
