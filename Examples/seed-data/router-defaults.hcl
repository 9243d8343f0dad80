Kind     = "service-defaults"
Name     = "router"
Protocol = "http"
