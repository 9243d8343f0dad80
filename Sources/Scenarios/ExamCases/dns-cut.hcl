about    = "Consul's DNS cuts its answers for 30 seconds."
servers  = 1
concerns = "DNS"

step { at = "5s"  for = "30s"  fail = "dns-cut" }
