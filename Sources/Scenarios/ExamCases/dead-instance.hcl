about    = "An instance of a service crashes, and stays away for 75 seconds."
servers  = 1
concerns = "calls to services"

step { at = "5s"  for = "75s"  crash = "{service}-1" }
