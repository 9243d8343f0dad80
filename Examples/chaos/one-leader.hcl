summary = "Two workers never both lead while the holder of the lock is cut off."

program "worker" { command = "programs/worker.py"  replicas = 2 }
probe "leading"  { of = "worker"  get = "/status"  contains = "leader" }

step "cut" { at = "10s"  partition = "holder:jobs/leader"  for = "50s" }

expect { always = "passing of leading <= 1" }
expect { during = "cut"  that = "passing of leading = 1"  within = "40s" }
