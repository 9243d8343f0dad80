summary = "A service that needs Redis leaves the catalog's healthy instances while Redis is down, and returns."

program "redis" {
  command = "redis-server --port $PORT --dir $TMPDIR --protected-mode no"
  service { check { tcp = "localhost:$PORT"  interval = "5s" } }
}

# This fails with -vary CHECK_PATH=/: that check passes without Redis.
program "api" {
  command = "../programs/counter.py"
  after   = "redis"
  env     = { CHECK_PATH = "/health" }
  service { check { http = "http://$HOST:$PORT$CHECK_PATH"  interval = "5s" } }
}

step "outage" { at = "2s"  crash = "redis"  for = "30s" }

expect { during = "outage"  that = "instances of api = 0" }
expect { after = "outage"   that = "instances of api = 1"  within = "20s" }
