about    = "Consul answers 429 for 30 seconds: the program asks too much."
servers  = 1
concerns = "HTTP"

step {
  at  = "5s"
  for = "30s"
  wire = {
    actions      = [{ delay = { fixed = "5ms" } }, { rate_limit = { kind = "rpc" } }]
    also_waiting = true
  }
}
