summary = "Patroni fails over when its primary is cut off, and never has two primaries."

# This fails with -vary PATRONI_CONSUL_CHECKS=serfHealth: Consul then frees the lock before the primary steps down.
program "db" {
  replicas = 2
  env      = { PATRONI_CONSUL_CHECKS = "[]" }
  ready    = "passing of standby = 1"
  command  = <<-END
    export PATRONI_NAME=$REPLICA PATRONI_CONSUL_HOST=$CONSUL_HTTP_ADDR PATH=$PATH:$(pg_config --bindir)
    export PATRONI_RESTAPI_LISTEN=$HOST:$PORT PATRONI_POSTGRESQL_LISTEN=$HOST:$((PORT + 1))
    [ $(id -u) = 0 ] && drop_root="setpriv --reuid postgres"  # PostgreSQL refuses to run as root
    install -m 644 patroni.yml $TMPDIR && cd $TMPDIR && exec $drop_root patroni patroni.yml
  END
}
probe "primary"    { of = "db"  get = "/primary" }
probe "standby"    { of = "db"  get = "/replica"  rate = "12/m" }
probe "promotions" { of = "db"  output = "promoted self to leader" }

step "cut" { at = "2s"  partition = "holder:service/orders/leader"  for = "40s" }

expect { always = "passing of primary <= 1" }
expect { during = "cut"  that = "passing of primary = 1" }
expect { during = "cut"  that = "lines of promotions = 1" }
