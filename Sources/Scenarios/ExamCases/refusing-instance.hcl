summary          = "A service instance refuses connections for 40 seconds, and Consul does not notice."
servers          = 1
required_feature = "calls to services"

step { at = "5s"  for = "40s"  wire = { match = { agent = "{instance}" }  action = "refuse" } }
