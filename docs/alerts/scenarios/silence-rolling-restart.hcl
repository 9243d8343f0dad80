summary = "The servers restart one at a time, and then the client agents do. No page is due."
clients = 3

instances "web" { count = 3 }

step { at = "10s"  restart = "servers"  graceful = true  down = "15s"  rolling = "30s" }
step {             restart = "clients"  graceful = true  down = "15s"  rolling = "30s" }

expect { never = "alerts > 0" }
