# Scrapes three simulated servers, and sends alerts to an Alertmanager on this machine.
#
#   fake-consul agent -dev -sim-servers 3 -hcl 'telemetry { prometheus_retention_time = "1h"  disable_hostname = true }'
#   prometheus --config.file=prometheus.yml --storage.tsdb.path=/tmp/prometheus
#   alertmanager --config.file=alertmanager.yml --storage.path=/tmp/alertmanager
#   fake-consul sim crash leader -for 5m
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - consul-alerts.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  - job_name: consul
    metrics_path: /v1/agent/metrics
    params:
      format: [prometheus]
    static_configs:
      - targets: ["127.0.0.1:8500", "127.0.0.1:9500", "127.0.0.1:10500"]

  # The simulation also serves consul_exporter's metrics.
  - job_name: consul_exporter
    metrics_path: /sim/v1/exporter/metrics
    static_configs:
      - targets: ["127.0.0.1:8400"]
