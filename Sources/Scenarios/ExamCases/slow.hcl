about    = "Every answer takes about three seconds, for 30 seconds."
servers  = 1
concerns = "HTTP"

step { at = "5s"  for = "30s"  fail = "slow-answers" }
