summary = "The alerter pages within two minutes of a node's crash, but not for an election."
clients = 3

receiver "pager" {}
program "alerter" { command = "programs/alerter.py $PAGER_ADDR" }

step "election" { at = "5s"  partition = "leader"  only = "rpc"  for = "30s" }
step "loss"     { at = "1m"  crash = "c3"  for = "150s" }

expect { during = "election"  that = "calls of pager = 0" }
expect { during = "loss"      that = "calls of pager >= 1"  within = "2m" }
