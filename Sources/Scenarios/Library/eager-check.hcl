summary = "Under load, a service takes 300ms to respond. Its checks time out after 200ms, so all instances turn critical together."
servers  = 3
clients  = 3
duration = "45s"

instances "web" { count = 5  check { interval = "5s"  timeout = "200ms" } }

load "shop" { callers = 10  service = "web"  rate = "2/s" }

step "load" { at = "5s"  slow = "web"  latency = "150ms"  for = "30s" }

expect { that = "errors of shop > 10%" }
