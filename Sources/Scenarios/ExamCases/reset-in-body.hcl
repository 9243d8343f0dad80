summary          = "For 30 seconds, the connection is reset in the middle of each response."
servers          = 1
required_feature = "HTTP"

step {
  at  = "5s"
  for = "30s"
  wire = {
    actions      = [{ delay = { fixed = "5ms" } }, { reset = { after_bytes = 2 } }]
    includes_in_flight = true
  }
}
