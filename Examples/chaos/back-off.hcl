summary = "The proxy sends at most five requests a second while Consul fails."

instances "web" { count = 2 }

program "proxy" { command = "programs/proxy.py" }

step "outage" { at = "5s"  gray = "agent:proxy"  error = "No cluster leader"  for = "40s" }

expect { during = "outage"  that = "errors of proxy > 0" }
expect { during = "outage"  that = "requests of proxy <= 5/s" }
