summary          = "A service instance crashes and recovers after 15 seconds."
servers          = 1
required_feature = "calls to services"
duration         = "100s"

step { at = "5s"  for = "15s"  crash = "{service}-1" }
