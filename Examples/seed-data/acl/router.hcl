# An ACL policy, which has the name of its file.

key_prefix "config/router/" { policy = "read" }
service "router" { policy = "write" }
service_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }
