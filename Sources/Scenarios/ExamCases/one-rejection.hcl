summary          = "A single request is rejected with 429."
servers          = 1
required_feature = "HTTP"
duration         = "35s"

step { at = "5s"  wire = { count = 1  action = { rate_limit = { kind = "rpc" } }  includes_in_flight = true } }
