about    = "Consul answers 403 for 30 seconds, as if somebody had deleted the program's token."
servers  = 1
concerns = "HTTP"

step {
  at  = "5s"
  for = "30s"
  wire = {
    actions      = [{ delay = { fixed = "5ms" } }, "acl_not_found"]
    also_waiting = true
  }
}
