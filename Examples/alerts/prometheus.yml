global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["alertmanager:9093"]}]

scrape_configs:
  - job_name: consul
    metrics_path: /v1/agent/metrics
    params: {format: [prometheus]}
    static_configs: [{targets: ["s1:8500", "s2:8500", "s3:8500"]}]

  - job_name: consul_exporter
    static_configs: [{targets: ["localhost:9107"]}]
