global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [../../../docs/alerts/consul-alerts.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["alertmanager.example.test:9093"]}]

scrape_configs:
  - job_name: consul
    metrics_path: /v1/agent/metrics
    params: {format: [prometheus]}
    static_configs:
      - targets: ["consul-1.example.test:8500", "consul-2.example.test:8500", "consul-3.example.test:8500"]

  - job_name: consul_exporter
    static_configs: [{targets: ["exporter.example.test:9107"]}]
