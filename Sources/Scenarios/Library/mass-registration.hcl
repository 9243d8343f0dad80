summary = "A datacenter loses power, and its client agents restart without data. All instances re-register as fast as the rate limit allows."
servers = 3
clients = 10

config {
  limits {
    request_limits { mode = "enforcing"  write_rate = 1000 }
  }
}

load "web" { registrars = 30  service = "web"  ttl = "30s" }

step        { at = "5s"   crash   = "all" }
step        { at = "15s"  restart = "servers" }
step "back" { at = "30s"  restart = "clients"  wipe_data = true }

expect { after = "back"  that = "missing of web = 0"  within = "5m" }
