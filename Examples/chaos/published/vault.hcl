summary = "When the active Vault crashes, the standby takes over, and two are never active."

program "kms" {
  command = "vault server -dev -dev-no-store-token -dev-root-token-id root -dev-listen-address $HOST:$PORT"
}
program "transit" {
  command = "vault secrets enable -address http://$KMS_ADDR transit"
  after   = "kms"
  job     = true
  env     = { VAULT_TOKEN = "root" }
}

# This fails with -vary SESSION_TTL=10m: the standby then waits too long for the lock.
program "server" {
  command  = "vault server -config $TMPDIR/vault.conf"
  template = "vault.conf"
  replicas = 2
  after    = "transit"
  env      = { SESSION_TTL = "15s" }
}
program "init" { command = "vault operator init -address http://$SERVER_ADDR"  after = "server"  job = true }

probe "active" {
  of       = "server"
  get      = "/v1/sys/leader"
  json     = "is_self"
  contains = "true"
  status   = 200
}

step "crash" { at = "20s"  crash = "holder:vault/core/lock"  for = "90s" }

expect { always = "passing of active <= 1" }
expect { during = "crash"  that = "passing of active = 1" }
