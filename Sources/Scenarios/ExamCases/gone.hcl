summary          = "All instances of a service are removed permanently."
servers          = 1
required_feature = "-state"
duration         = "100s"

step { at = "5s"  leave = "{service}" }
