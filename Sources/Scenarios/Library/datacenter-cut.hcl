summary     = "The link between two datacenters is cut. dc2 gets its ACL tokens from dc1, and keeps working with the cached ones. With the default down_policy, its requests would wait for dc1."
datacenters = "dc1=3+1,dc2=3+1"
token       = "root"

config {
  primary_datacenter = "dc1"
  acl {
    enabled        = true
    default_policy = "deny"
    down_policy    = "async-cache"
    tokens { initial_management = "root"  replication = "root" }
  }
}

load "east"    { writers = 3  rate = "1/s"  keys = "east/"  via = "clients@dc1" }
load "west"    { writers = 3  rate = "1/s"  keys = "west/"  via = "clients@dc2" }
load "reports" { readers = 1  rate = "1/s"  keys = "west/"  via = "clients@dc1"  datacenter = "dc2" }

step "cut" { at = "10s"  fail = "datacenter-cut"  for = "1m" }

expect { that  = "errors of east = 0" }
expect { that  = "errors of west = 0" }
expect { after = "cut"  that = "outage of reports < 35s" }
