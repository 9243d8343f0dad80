summary = "One of two backends is killed, and starts again. The proxy follows."

program "backend" { command = "programs/backend.py"  replicas = 2 }
program "proxy"   { command = "programs/proxy.py"  after = "backend" }
probe "users"     { of = "proxy"  get = "/" }

step "crash" { at = "10s"  crash = "backend-1"  for = "40s" }

expect { that = "outage of users < 15s" }
expect { after = "crash"  that = "value of users = backend-1"  within = "10s" }
