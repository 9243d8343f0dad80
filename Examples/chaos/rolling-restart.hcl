summary = "The proxy stays healthy while all Consul agents restart, one at a time."

instances "web" { count = 2 }

program "proxy" { command = "programs/proxy.py" }
probe "health"  { of = "proxy"  get = "/health" }

step {
  at       = "5s"
  restart  = "all"
  graceful = true
  down     = "10s"
  rolling  = true
}

expect { that = "errors of health = 0" }
