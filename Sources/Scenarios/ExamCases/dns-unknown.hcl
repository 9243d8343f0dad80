about    = "Consul's DNS answers NXDOMAIN for 30 seconds, as if no service existed."
servers  = 1
concerns = "DNS"

step { at = "5s"  for = "30s"  fail = "dns-nxdomain" }
