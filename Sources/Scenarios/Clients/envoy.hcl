summary  = "Envoy with a STRICT_DNS cluster"
version  = "1.40.0"
measured = "2026-12-21"

task {
  requests         = ["DNS A {service}.service.consul"]
  every            = "5s"
  discard_statuses = ["NXDOMAIN"]
}
