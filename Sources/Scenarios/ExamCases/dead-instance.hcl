summary          = "A service instance crashes and stays down for 75 seconds."
servers          = 1
required_feature = "service instances"

step { at = "5s"  for = "75s"  crash = "{instance}" }
