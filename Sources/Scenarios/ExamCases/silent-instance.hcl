summary          = "A service instance hangs for 75 seconds: it accepts connections but does not respond."
servers          = 1
required_feature = "calls to services"

step { at = "5s"  for = "75s"  pause = "{instance}" }
