summary = "A service's instances are replaced one at a time. Each new one is critical until it has started. No page is due."
clients = 3

instances "web" { count = 3  starts_in = "20s" }

step { at = "10s"  deploy = "web"  drain = "5s" }

expect { never = "alerts > 0" }
