summary  = "Traefik's Consul Catalog provider in polling mode"
version  = "3.7.15"
measured = "2026-12-21"

task {
  requests            = ["GET /v1/catalog/services", "GET /v1/health/service/{name}"]
  every               = "15s"
  backoff_reset_after = "30s"
  backoff             = [
    "250ms to 750ms", "375ms to 1.13s", "563ms to 1.69s", "844ms to 2.53s", "1.27s to 3.8s", "1.9s to 5.7s",
    "2.85s to 8.54s", "4.27s to 12.8s", "6.41s to 19.2s",
  ]
}
