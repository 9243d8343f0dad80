summary = "Client agents are killed in quick succession, each for 30 seconds. Their services disappear and recover automatically."
servers = 3
clients = 20

load "web" { registrars = 20  service = "web"  ttl = "3m" }

step { at = "5s"  crash = "client"  for = "30s"  times = 20  every = "500ms" }

expect { that = "missing of web = 0"  within = "2m" }
