summary = "The latency to the servers rises in four stages. The proxy stays fast."

program "backend" { command = "programs/backend.py" }
program "proxy"   { command = "programs/proxy.py"  after = "backend" }
probe "users"     { of = "proxy"  get = "/" }

step "ramp" {
  at      = "5s"
  slow    = "proxy"
  to      = "servers"
  latency = "400ms"
  ramp    = 4
  for     = "1m"
}

expect { during = "ramp"  that = "p95 of users < 200ms" }
expect { that = "errors of users = 0" }
