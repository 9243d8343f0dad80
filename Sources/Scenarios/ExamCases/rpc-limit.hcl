summary          = "Consul rate-limits the program with 429 for 30 seconds."
servers          = 1
required_feature = "HTTP"

step {
  at  = "5s"
  for = "30s"
  wire = {
    actions      = [{ delay = { fixed = "5ms" } }, { rate_limit = { kind = "rpc" } }]
    includes_in_flight = true
  }
}
