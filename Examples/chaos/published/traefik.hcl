summary = "With ACLs, Traefik's token lets it find the backends, and drop one that has crashed."

config { acl { enabled = true  default_policy = "deny"  tokens { initial_management = "root"  agent = "root" } } }
token = "root"
given { request = "PUT /v1/acl/policy"  body = { Name = "traefik"  Rules = "service_prefix \"\" { policy = \"read\" } node_prefix \"\" { policy = \"read\" }" } }
given { request = "PUT /v1/acl/token"  body = { SecretID = "5b4c3a2e-0000-4000-8000-000000000001"  Policies = [{ Name = "traefik" }] } }

instances "web" { count = 2  tags = ["traefik.enable=true", "traefik.http.routers.web.rule=Host(`shop.test`)"] }

# This fails with -vary REFRESH=10m: Traefik then keeps sending requests to the crashed backend.
program "traefik" {
  command  = "traefik --configFile $TMPDIR/traefik.yml"
  template = "traefik.yml"
  token    = "5b4c3a2e-0000-4000-8000-000000000001"
  env      = { REFRESH = "5s" }
}
probe "users" { of = "traefik"  get = "/"  header = { Host = "shop.test" } }

step { at = "2s"  crash = "web-1"  for = "60s" }

expect { at = "25s"  that = "errors of users = 0" }
