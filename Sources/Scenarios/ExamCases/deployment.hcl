summary          = "A rolling deploy replaces all instances of a service. The new ones have different addresses."
servers          = 1
required_feature = "calls to services"
duration         = "85s"

step { at = "5s"  deploy = "{service}" }
