about    = "An instance of a service hangs for 75 seconds: it accepts connections, and does not answer."
servers  = 1
concerns = "calls to services"

step { at = "5s"  for = "75s"  pause = "{service}-1" }
