summary  = "HAProxy with server-template and default timers"
version  = "2.6.12"
measured = "2026-12-21"

task {
  # It also looks up the address of each instance. Here, there are three.
  requests      = [
    "DNS SRV _{service}._tcp.service.consul", "DNS A 7f400001.addr.dc1.consul", "DNS A 7f400002.addr.dc1.consul",
    "DNS A 7f400003.addr.dc1.consul",
  ]
  every         = "1s"
  discard_after = "31s"
}
