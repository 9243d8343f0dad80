about    = "All instances of a service are gone, for good."
servers  = 1
concerns = "-state"
lasts    = "100s"

step { at = "5s"  leave = "{service}" }
