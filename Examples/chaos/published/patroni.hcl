summary = "Patroni fails over when its primary is cut off, and never has two primaries."

# This fails with -vary PATRONI_CONSUL_CHECKS=serfHealth: Consul then frees the lock before the primary steps down.
program "db" {
  command  = "patroni $TMPDIR/patroni.yml"
  template = "patroni.yml"
  user     = "postgres"
  replicas = 2
  env      = { PATRONI_CONSUL_CHECKS = "[]"  PATH = "$PATH:/usr/lib/postgresql/15/bin:/usr/lib/postgresql/17/bin" }
  ready    = "passing of standby = 1"
}
probe "primary"    { of = "db"  get = "/primary" }
probe "standby"    { of = "db"  get = "/replica"  rate = "12/m" }
probe "promotions" { of = "db"  output = "promoted self to leader" }

step "cut" { at = "2s"  partition = "holder:service/orders/leader"  for = "40s" }

expect { always = "passing of primary <= 1" }
expect { during = "cut"  that = "passing of primary = 1" }
expect { during = "cut"  that = "lines of promotions = 1" }
