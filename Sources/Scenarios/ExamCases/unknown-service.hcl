summary          = "The agent loses the program's service registration, as after a restart without its data."
servers          = 1
required_feature = "registrations"
duration         = "45s"

step { at = "5s"  fail = "unknown-service" }
