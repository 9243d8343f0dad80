about    = "All instances of a service are replaced, one after the other. The new ones have other addresses."
servers  = 1
concerns = "calls to services"
lasts    = "85s"

step { at = "5s"  deploy = "{service}" }
