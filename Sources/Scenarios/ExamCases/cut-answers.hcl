about    = "The connection breaks in the middle of each answer, for 30 seconds."
servers  = 1
concerns = "HTTP"

step {
  at  = "5s"
  for = "30s"
  wire = {
    actions      = [{ delay = { fixed = "5ms" } }, { reset = { after_bytes = 2 } }]
    also_waiting = true
  }
}
