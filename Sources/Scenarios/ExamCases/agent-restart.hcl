summary  = "The agent restarts gracefully, as with `systemctl restart`. It leaves the cluster, so sessions are invalidated and blocking queries fail with 500."
servers  = 1
clients  = 1
duration = "45s"

step { at = "5s"  restart = "{agent}"  graceful = true }
