summary          = "A service instance crashes and recovers after 15 seconds."
servers          = 1
required_feature = "calls to services"
duration         = "100s"

# Consul may detect the crash immediately, so make sure that some calls fail first.
step { at = "0s"  for = "5s"   wire = { match = { agent = "{instance}" }  action = "refuse" } }
step { at = "5s"  for = "15s"  crash = "{instance}" }
