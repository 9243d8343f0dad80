route:
  receiver: pager
  group_by: [alertname]
  group_wait: 10s
  group_interval: 30s

inhibit_rules:
  - source_matchers: [alertname = NodeDown]
    target_matchers: [alertname = InstanceDown]
    equal: [node]

receivers:
  - name: pager
    webhook_configs: [{url: "http://pager/"}]
