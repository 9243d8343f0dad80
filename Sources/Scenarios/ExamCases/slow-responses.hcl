summary          = "For 30 seconds, every response takes about three seconds."
servers          = 1
required_feature = "HTTP"

step { at = "5s"  for = "30s"  fail = "slow-responses" }
