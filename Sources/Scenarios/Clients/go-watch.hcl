summary  = "A watch plan of the official Go client, as in consul watch"
version  = "1.22.0"
measured = "2026-12-21"

task {
  requests = ["GET /v1/health/service/{service}"]
  blocks   = "0s"
  backoff  = ["5s", "20s", "45s", "80s", "125s", "180s"]
}
