summary = "Whatever fails, two workers never both lead, and one leads afterwards. Run it with -seeds."

program "worker" { command = "programs/worker.py"  replicas = 2 }
probe "leading"  { of = "worker"  get = "/status"  contains = "leader" }

step "chaos" { random_faults = true  for = "90s" }

expect { always = "passing of leading <= 1" }
expect { after = "chaos"  that = "passing of leading = 1"  within = "90s" }
