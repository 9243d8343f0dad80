summary = "An operator deletes the token of running clients. They keep their last known instances and back off."
servers = 3
clients = 2
token   = "root"

config {
  acl { enabled = true  default_policy = "deny"  tokens { initial_management = "root" } }
}

given { register = "web"  instances = 3 }
given {
  request = "PUT /v1/acl/policy"
  body { Name = "config"  Rules = "key \"color\" { policy = \"read\" }" }
}
given {
  request = "PUT /v1/acl/token"
  body {
    AccessorID        = "11111111-1111-1111-1111-111111111111"
    SecretID          = "22222222-2222-2222-2222-222222222222"
    Policies          = [{ Name = "config" }]
    ServiceIdentities = [{ ServiceName = "shop" }]
  }
}

# The agent itself delays the errors of health queries. Other queries fail immediately, so clients must back off.
load "shop"   { watchers = 5  service = "web"    token = "22222222-2222-2222-2222-222222222222" }
load "config" { watchers = 5  key     = "color"  token = "22222222-2222-2222-2222-222222222222" }

step { at = "10s"  request = "DELETE /v1/acl/token/11111111-1111-1111-1111-111111111111" }
step { at = "11s"  put     = "color"  value = "blue" }
step { at = "30s"  mark    = "web"  instances = 1  status = "critical" }

expect { always  = "backends of shop = 3" }
expect { journal = { match = { path = "/v1/*"  status = 403 }  at_most = 100 } }
