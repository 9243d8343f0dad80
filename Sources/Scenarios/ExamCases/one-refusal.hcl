about    = "A single request gets the answer 429."
servers  = 1
concerns = "HTTP"
lasts    = "35s"

step { at = "5s"  wire = { count = 1  action = { rate_limit = { kind = "rpc" } }  also_waiting = true } }
