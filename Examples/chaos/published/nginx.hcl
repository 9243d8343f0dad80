summary = "nginx finds its backends in Consul's DNS, and stops using one whose machine is cut off."
start_time = "2027-01-01T00:00:00Z"  # nginx seeds its choice of a backend with the time

program "web" {
  command  = "python3 -m http.server $PORT"
  replicas = 2
  service { check { http = "http://localhost:$PORT/"  interval = "2s" } }
}

# This fails with -vary DNS_VALIDITY=5m: nginx then keeps the address of the lost backend.
program "nginx" {
  command  = "nginx -e stderr -c $TMPDIR/nginx.conf"
  template = "nginx.conf"
  after    = "web"
  env      = { DNS_VALIDITY = "2s" }
}
probe "users" { of = "nginx"  get = "/"  rate = "2/s" }

step "cut" { at = "2s"  partition = "web-1"  for = "90s" }

expect { at = "45s"  that = "errors of users = 0" }
