summary = "A worker hangs for three minutes, so Consul deregisters its service. The worker re-registers when it resumes."
servers = 3
clients = 2

load "web" { registrars = 4  service = "web"  ttl = "10s"  deregisters_after = "1m" }

step "hang" { at = "20s"  stop = "web"  clients = 1  for = "3m" }

expect { always = "instances of web >= 3" }
expect { after  = "hang"  that = "instances of web = 4"  within = "5s" }
expect { that   = "errors of web = 1" }
