summary          = "Consul returns 403 for 30 seconds, as if the program's token had been deleted."
servers          = 1
required_feature = "HTTP"

step {
  at  = "5s"
  for = "30s"
  wire = {
    actions      = [{ delay = { fixed = "5ms" } }, "acl_not_found"]
    includes_in_flight = true
  }
}
