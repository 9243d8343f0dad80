summary  = "A lock of the official Go client, which is lost at the first error"
version  = "1.22.0"
measured = "2026-12-21"

task {
  requests      = ["GET /v1/kv/locks/{service}?consistent="]
  blocks        = "0s"
  backoff       = ["1s"]
  discard_after = "0s"
}

task {
  requests = ["PUT /v1/session/renew/{session}"]
  every    = "7.5s"
  lock     = "locks/{service}"
}
