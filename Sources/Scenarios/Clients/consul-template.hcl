summary  = "consul-template with one service"
version  = "0.42.1"
measured = "2026-12-21"

task {
  requests    = ["GET /v1/health/service/{service}?passing=1&stale="]
  blocks      = "60s"
  backoff     = ["250ms", "500ms", "1s", "2s", "4s", "8s", "16s", "32s", "60s"]
  keeps_index = true
}
