summary = "A worker steps down when its agent freezes. How soon? Try -vary freeze.for=3s,6s,12s,30s."

program "worker" { command = "programs/worker.py" }
probe "leading"  { of = "worker"  get = "/status"  contains = "leader" }

step "freeze" { at = "10s"  pause = "agent:worker"  for = "30s" }

expect { during = "freeze"  that = "passing of leading = 0" }
expect { after = "freeze"   that = "passing of leading = 1"  within = "1m" }
