summary  = "A Patroni primary, which becomes read-only without its lock"
version  = "4.1.5 with py-consul 1.8.0"
measured = "2026-12-21"

task {
  requests         = ["GET /v1/kv/service/{service}-{number}/?recurse=1", "PUT /v1/session/renew/{session}"]
  every            = "10s"
  timeout          = "3.33s"
  backoff          = ["100ms to 900ms", "200ms to 1s", "400ms to 1.2s", "800ms to 1.6s", "1s to 1.8s"]
  retries_request  = true
  abort_statuses   = ["429", "403"]
  abort_after      = "10s"
  discard_statuses = ["429", "403"]
  discard_after    = "10s"
  lock             = "service/{service}-{number}/leader"
  ttl              = "30s"
}
