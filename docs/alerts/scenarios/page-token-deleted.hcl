summary = "The monitor's token is deleted. A page is due within two minutes."
clients = 3

config { acl { enabled = true  default_policy = "deny" } }
prometheus { token = "22222222-2222-2222-2222-222222222222" }

given { register = "web"  instances = 3 }
given {
  request = "PUT /v1/acl/policy"
  body { Name = "metrics"  Rules = "agent_prefix \"\" { policy = \"read\" }" }
}
given {
  request = "PUT /v1/acl/policy"
  body { Name = "catalog"  Rules = "node_prefix \"\" { policy = \"read\" }  service_prefix \"\" { policy = \"read\" }" }
}
given {
  request = "PUT /v1/acl/token"
  body {
    AccessorID = "11111111-1111-1111-1111-111111111111"
    SecretID   = "22222222-2222-2222-2222-222222222222"
    Policies   = [{ Name = "metrics" }, { Name = "catalog" }]
  }
}

step "healthy" { advance = "1m" }
step "outage"  { request = "DELETE /v1/acl/token/11111111-1111-1111-1111-111111111111" }

expect { during = "healthy"  never = "alerts > 0" }
expect { after  = "outage"   that = "alerts > 0"  within = "2m" }
