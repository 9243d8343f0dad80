summary  = "A deployment replaces instances without deregistering them. Callers reach instances that are still starting."
servers  = 3
clients  = 5
duration = "70s"

instances "web" { count = 20  starts_in = "8s" }

load "shop" { callers = 10  service = "web"  rate = "2/s" }

step { at = "5s"  deploy = "web"  parallel = 5  deregister = false }

expect { that = "errors of shop > 2%" }
