# Only a monitor, without steps. Run it with: fake-consul alerts test monitor.hcl
config { telemetry { prometheus_retention_time = "1h"  disable_hostname = true } }

receiver "pagerduty" { host = "events.pagerduty.com" }
receiver "slack"     { host = "hooks.slack.com"  pages = false }

program "prometheus"   { command = "prometheus --config.file=prometheus.yml --storage.tsdb.path=$TMPDIR" }
program "alertmanager" { command = "prometheus-alertmanager --config.file=alertmanager.yml --storage.path=$TMPDIR --cluster.listen-address=" }
