about   = "The agent restarts gracefully, as with `systemctl restart`. It leaves the cluster, so sessions end, and waiting queries fail with 500."
servers = 1
clients = 1
lasts   = "45s"

step { at = "5s"  restart = "clients"  graceful = true }
