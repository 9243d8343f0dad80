summary  = "Prometheus with consul_sd_configs for one service"
version  = "3.5.1"
measured = "2026-12-21"

task {
  requests    = ["GET /v1/health/service/{service}?stale="]
  every       = "30s"
  blocks      = "120s"
  timeout     = "135s"
  backoff     = ["15s to 30s"]
  keeps_index = true
}
