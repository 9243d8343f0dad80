summary          = "Consul has no leader for 30 seconds, and requests fail immediately."
servers          = 1
required_feature = "requests to servers"

# Responses take a few milliseconds, as on a real network.
step {
  at  = "5s"
  for = "30s"
  wire = {
    match        = { path = ["/v1/kv/*", "/v1/catalog/*", "/v1/health/*", "/v1/session/*", "/v1/txn", "/v1/query*"] }
    actions      = [{ delay = { fixed = "5ms" } }, { respond = { status = 500, body = "No cluster leader" } }]
    includes_in_flight = true
  }
}
