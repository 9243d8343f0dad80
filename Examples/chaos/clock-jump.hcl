summary = "The leader is cut off, and its clock jumps back. Its lease still ends in time."

program "worker" { command = "programs/worker.py"  replicas = 2 }
probe "leading"  { of = "worker"  get = "/status"  contains = "leader" }

step "cut" { at = "10s"  partition = "holder:jobs/leader"  for = "50s" }
step       { at = "11s"  skew_clock = "machine:holder:jobs/leader"  offset = "-1m" }

expect { always = "passing of leading <= 1" }
expect { during = "cut"  that = "passing of leading = 1"  within = "40s" }
