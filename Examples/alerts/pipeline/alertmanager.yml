route:
  receiver: pagerduty
  group_by: [alertname]
  group_wait: 20s
  routes:
    - matchers: [severity = warning]
      receiver: slack

receivers:
  - name: pagerduty
    pagerduty_configs: [{routing_key: "0123456789abcdef0123456789abcdef"}]
  - name: slack
    slack_configs: [{api_url: "https://hooks.slack.com/services/T0/B0/example", channel: "#consul"}]
