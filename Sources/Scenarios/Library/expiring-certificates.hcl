summary = "The clocks jump ahead until the certificates of ten years have expired. Clients outside the mesh notice nothing, so only an alert can warn you."
servers = 3
clients = 1

load "orders" { writers = 1  rate = "6/m"  keys = "orders/" }

# The mesh's root certificate is valid for 87600h. With Prometheus rules, so are the agents' certificates.
step "20 days left"    { skew_clock = "all"  offset = "87120h"     for = "10s"  at = "5s" }
step "10 days left"    { skew_clock = "all"  offset = "87360h"     for = "10s" }
step "5 days left"     { skew_clock = "all"  offset = "87480h"     for = "10s" }
step "12 hours left"   { skew_clock = "all"  offset = "87588h"     for = "10s" }
step "30 minutes left" { skew_clock = "all"  offset = "87599h30m"  for = "10s" }
step "expired"         { skew_clock = "all"  offset = "87600h"     for = "10s" }

expect { that = "errors of orders = 0" }
