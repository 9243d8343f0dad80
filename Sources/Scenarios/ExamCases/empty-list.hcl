summary          = "Consul returns empty lists of services and instances for 30 seconds, although nothing has changed."
servers          = 1
required_feature = "services"

step {
  at  = "5s"
  for = "30s"
  wire = {
    match              = { method = "GET"  path = ["/v1/catalog/*", "/v1/health/*"] }
    action             = "empty_list"
    includes_in_flight = true
  }
}

# Blocking queries don't wake up by themselves. After the fault, a change makes them return the full lists.
step { at = "6s"   fail       = "watches-abandoned" }
step { at = "36s"  register   = "{service}" }
step { at = "37s"  deregister = "{service}" }
