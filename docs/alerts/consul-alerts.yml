# Alerts for a Consul cluster of three or more servers. Its agents need these settings:
#
#   telemetry { prometheus_retention_time = "1h"  disable_hostname = true }
#
# Alertmanager's group_wait adds 30 seconds to each `for`, so a restart of up to a minute pages nobody.
# The last three alerts need consul_exporter. To test them all:
#
#   fake-consul alerts test consul-alerts.yml -disable-hostname -exporter -severity critical
groups:
  - name: consul
    rules:
      - alert: ConsulAgentDown
        expr: up{job="consul"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The Consul agent {{ $labels.instance }} is not responding"

      - alert: ConsulNoLeader
        expr: (sum(consul_server_isLeader) or vector(0)) != 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Consul has no leader: all writes fail"

      # A rolling restart has no redundancy either, so `for` must outlast one.
      - alert: ConsulNoRedundancy
        expr: max(consul_autopilot_failure_tolerance) < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consul loses quorum if one more server fails"

      - alert: ConsulLeaderFlaps
        expr: sum(increase(consul_raft_state_leader[10m])) > 2
        labels: {severity: warning}
        annotations:
          summary: "Consul has changed its leader {{ $value | humanize }} times in 10 minutes"

      - alert: ConsulCheckCritical
        expr: consul_health_service_status{status="critical"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The check {{ $labels.check }} of {{ $labels.service_name }} fails on {{ $labels.node }}"

      # The checks of a dead node's services stay passing.
      - alert: ConsulNodeDown
        expr: consul_health_node_status{check="serfHealth", status="critical"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The node {{ $labels.node }} is down or unreachable"

      # A token without rights gets empty lists, and no error. A real catalog always has the servers and their service.
      - alert: ConsulExporterFailing
        expr: consul_up == 0 or consul_serf_lan_members == 0 or consul_catalog_services == 0 or absent(consul_up)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "consul_exporter can't read the catalog, so failing checks raise no alert"
