groups:
  - name: consul
    rules:
      - alert: NodeDown
        expr: consul_health_node_status{check="serfHealth", status="critical"} == 1
        for: 1m
      - alert: InstanceDown
        expr: consul_catalog_service_node_healthy == 0
        for: 1m
      - alert: ServerDown
        expr: up{job="consul"} == 0
        for: 1m
