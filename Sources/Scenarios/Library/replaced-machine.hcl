summary = "A machine crashes, and 15 seconds later its replacement joins with the same name and a new address. Its services are healthy after a minute. If it joined within a second, they would stay unhealthy."
servers = 3
clients = 3

load "web" { registrars = 3  service = "web" }

step { at   = "20s"  crash   = "c1" }
step { wait = "15s"  restart = "c1"  wipe_data = true  new_address = true }

expect { that = "instances of web = 3"  within = "75s" }
