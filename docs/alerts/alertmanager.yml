# Receives alerts without sending notifications, for local experiments.
route:
  receiver: nobody
  group_wait: 1s
receivers:
  - name: nobody
