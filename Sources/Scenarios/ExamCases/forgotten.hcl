about    = "The agent has forgotten the program's service, as after a restart without its data."
servers  = 1
concerns = "registrations"
lasts    = "45s"

step { at = "5s"  fail = "unknown-service" }
