summary = "Two machines are replaced, and the new agents have no registrations. The services notice and re-register."
servers = 3
clients = 3

load "web" { registrars = 6  service = "web" }

step { at   = "20s"  crash   = "c1,c2" }
step { wait = "20s"  restart = "c1,c2"  wipe_data = true }

expect { that = "instances of web = 6"  within = "40s" }
