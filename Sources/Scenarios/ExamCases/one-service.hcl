summary          = "Queries for {service} fail for 40 seconds. Meanwhile, {other} gets a new instance."
servers          = 1
required_feature = "several services"

step "fault" {
  at   = "5s"
  for  = "40s"
  wire = {
    match   = { path = ["/v1/health/service/{service}", "/v1/catalog/service/{service}"] }
    actions = [{ delay = { fixed = "5ms" } }, { respond = { status = 500  body = "rpc error making call: EOF" } }]
    includes_in_flight = true
  }
}
step { at = "7s"  register = "{other}" }
