summary = "The alerter pages within two minutes of a node's crash, but not for an election."
clients = 3

program "pager"   { command = "python3 -m http.server --bind $HOST $PORT" }
program "alerter" { command = "programs/alerter.py $PAGER_ADDR"  after = "pager" }
probe "pages"     { of = "pager"  output = "?failed=" }

step "election" { at = "5s"  partition = "leader"  only = "rpc"  for = "30s" }
step "loss"     { at = "1m"  crash = "c3"  for = "150s" }

expect { during = "election"  that = "lines of pages = 0" }
expect { during = "loss"      that = "lines of pages >= 1"  within = "2m" }
