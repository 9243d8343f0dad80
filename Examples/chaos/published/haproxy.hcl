summary = "No request through HAProxy fails while its backends restart, one at a time."

# This fails with -vary DNS_INTERVAL=30s: HAProxy then still uses a backend that has drained and exited.
program "backend" { command = "../programs/backend.py"  replicas = 2  env = { DRAIN_SECONDS = "5" } }
program "haproxy" { command = "haproxy -db -f haproxy.cfg"  after = "backend"  env = { DNS_INTERVAL = "1s" } }
probe "users"     { of = "haproxy"  get = "/"  rate = "2/s" }

# HAProxy can need two lookups to use a new backend, hence the pause after each.
step {
  at       = "2s"
  restart  = "backend"
  graceful = true
  down     = "5s"
  rolling  = "3s"
}

expect { that = "errors of users = 0" }
