summary  = "Traefik's Consul Catalog provider with watch=true"
version  = "3.7.15"
measured = "2026-12-21"

task {
  requests = ["GET /v1/catalog/services"]
  blocks   = "0s"
  backoff  = ["5s", "20s", "45s", "80s", "125s", "180s"]
}

task {
  requests = ["GET /v1/health/state/any"]
  blocks   = "0s"
  backoff  = ["5s", "20s", "45s", "80s", "125s", "180s"]
}
