summary          = "Consul returns NXDOMAIN for 30 seconds, as if no service existed."
servers          = 1
required_feature = "DNS"

step { at = "5s"  for = "30s"  fail = "dns-nxdomain" }
