summary          = "Consul truncates its DNS responses for 30 seconds."
servers          = 1
required_feature = "DNS"

step { at = "5s"  for = "30s"  fail = "dns-cut" }
