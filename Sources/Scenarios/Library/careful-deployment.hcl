summary  = "Each instance deregisters, drains its connections and exits. No call fails during the deployment."
servers  = 3
clients  = 5
duration = "70s"

instances "web" { count = 5  starts_in = "8s" }

load "shop" { callers = 10  service = "web"  rate = "2/s" }

step { at = "5s"  deploy = "web"  drain = "5s" }

expect { that = "errors of shop = 0" }
