summary = "Prometheus and Alertmanager page within two minutes when a node dies, and not during a rolling restart."
clients = 3

config { telemetry { prometheus_retention_time = "1h"  disable_hostname = true } }
given  { register = "web"  instances = 3 }

receiver "pager" {}

program "prometheus" {
  command = "prometheus --config.file=prometheus.yml --storage.tsdb.path=$TMPDIR"
  agent   = "c1"
}
program "alertmanager" {
  command = "prometheus-alertmanager --config.file=alertmanager.yml --storage.path=$TMPDIR --cluster.listen-address="
  agent   = "c1"
}

step "restart" { at = "10s"  restart = "servers"  graceful = true  down = "20s"  rolling = "1m" }
step "loss"    { crash = "c2,c3"  for = "3m" }

expect { during = "restart"  never = "calls of pager > 0" }
expect { during = "loss"     that = "calls of pager containing NodeDown and firing >= 1"  within = "2m" }

# Both nodes are in one message, their instances are inhibited, and the page is resolved.
expect { during = "loss"  that = "calls of pager containing '\"c2\"' and '\"c3\"' = 1" }
expect { never = "calls of pager containing InstanceDown > 0" }
expect { after = "loss"   that = "calls of pager containing resolved >= 1"  within = "3m" }
