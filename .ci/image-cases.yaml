# SPDX-License-Identifier: MIT
# How public compose files, Kubernetes manifests, Nomad jobs and scripts use Consul's image: their commands, variables,
# users, programs and health checks, from about forty of them. Each document is a project that must work with our image.
# `x-ends` says how a container must end.
---
# The image alone, and `docker exec consul consul members`
consul:
  healthcheck: { test: [CMD, consul, members] }
---
# Its own name as the command, with all flags
consul:
  command: >
    consul agent -server -bootstrap-expect=1 -node=server-1 -bind=0.0.0.0 -client=0.0.0.0 -ui -data-dir=/consul/data
    -datacenter=dc1
  healthcheck: { test: [CMD, consul, info] }
---
# A server for other containers, which reach it by its name
consul:
  command: agent -server -ui -node=server-1 -bootstrap-expect=1 -client=0.0.0.0
  environment: [CONSUL_BIND_INTERFACE=eth0]
  healthcheck: { test: [CMD, curl, -f, "http://consul:8500/v1/status/leader"] }
---
# Addresses of interfaces, and a configuration with a token
consul:
  command: [agent, -server, -bootstrap]
  environment:
    CONSUL_BIND_INTERFACE: eth0
    CONSUL_CLIENT_INTERFACE: eth0
    CONSUL_HTTP_ADDR: consul:8500
    CONSUL_HTTP_TOKEN: e95b599e-166e-7d80-08ad-aee76e7ddf19
    CONSUL_LOCAL_CONFIG: >
      {"acl": {"enabled": true, "default_policy": "deny",
      "tokens": {"initial_management": "e95b599e-166e-7d80-08ad-aee76e7ddf19"}}, "leave_on_terminate": true}
  healthcheck: { test: "consul acl token read -self | grep -q global-management" }
---
# DNS on port 53, as the user `consul`
consul:
  command: agent -dev -dns-port=53 -recursor=8.8.8.8
  environment: [CONSUL_ALLOW_PRIVILEGED_PORTS=]
  healthcheck: { test: "ps -o user,comm | grep -q 'consul *consul' && nslookup consul.service.consul 127.0.0.1" }
---
# The Helm chart: a script as an unprivileged user, and a readiness probe with curl and grep
consul-server-0:
  user: "100:1000"
  entrypoint:
    - /bin/sh
    - -ec
    - |
      mkdir -p /tmp/extra && echo '{"node_meta": {"pod": "HOSTNAME"}}' > /tmp/extra/extra-from-values.json
      sed -Ei "s|HOSTNAME|$${HOSTNAME?}|g" /tmp/extra/extra-from-values.json
      exec /usr/local/bin/docker-entrypoint.sh consul agent \
        -advertise="$$(hostname -i)" \
        -bind=0.0.0.0 \
        -client=0.0.0.0 \
        -server \
        -bootstrap-expect=1 \
        -data-dir=/consul/data \
        -hcl="leave_on_terminate = true" \
        -config-dir=/consul/config \
        -config-dir=/tmp/extra
  environment: { CONSUL_DISABLE_PERM_MGMT: "true" }
  healthcheck:
    test: |
      curl http://127.0.0.1:8500/v1/status/leader 2>/dev/null | grep -E '".+"' &&
        curl -s http://127.0.0.1:8500/v1/agent/self | jq -e '.Meta.pod == "consul-server-0"'
---
# Consul in place of the entry point, with the address of an interface as a template
consul:
  entrypoint: [consul, agent, -server, -bootstrap-expect=1, -config-dir=/consul/config, -data-dir=/consul/data]
  command: [-bind, '{{ GetInterfaceIP "eth0" }}', -client, '{{ GetInterfaceIP "eth0" }} 127.0.0.1', -dns-port=53]
  healthcheck: { test: "wget --no-verbose --tries=1 --spider http://localhost:8500/v1/status/leader || exit 1" }
---
# A second container fills the store once the first is healthy
consul:
  command: "agent -dev -client=0.0.0.0"
  healthcheck: { test: [CMD-SHELL, "netstat -ltn | grep -q :8500 && consul operator raft list-peers | grep leader"] }
consul-seed:
  entrypoint: /bin/sh
  command:
    - -c
    - |
      until consul kv put health/check ready 2>/dev/null; do sleep 2; done
      consul kv delete health/check
      consul kv put config/app/port 8001
      test "$$(consul kv get config/app/port)" = 8001 && echo "Seeding complete!"
  environment: [CONSUL_HTTP_ADDR=consul:8500]
  depends_on: { consul: { condition: service_healthy } }
  x-ends: { status: 0, log: "Seeding complete!" }
---
# An agent in the background of a script that fills the store
consul:
  command:
    - sh
    - -c
    - |
      docker-entrypoint.sh agent -dev -client=0.0.0.0 &
      while ! curl -sf http://localhost:8500/v1/status/leader | grep 8300; do sleep 0.1; done
      consul kv put ready TRUE
      wait
  healthcheck: { test: [CMD, consul, kv, get, ready] }
---
# Servers and a client agent
consul-1: &server
  command: "agent -server -bootstrap-expect=2 -client=0.0.0.0 -retry-join=consul-1 -retry-join=consul-2"
consul-2:
  <<: *server
consul-client:
  command: agent -node=client -retry-join=consul-1 -log-file=/consul/data/ -log-level=debug
  depends_on: [consul-1, consul-2]
  healthcheck: { test: "test $$(consul members | grep -c alive) = 3 && consul catalog services" }
---
# HTTPS, with certificates in the configuration's folder
consul:
  command: agent -dev
  volumes: ["fixtures/tls:/consul/config/certs:ro"]
  environment:
    CONSUL_LOCAL_CONFIG: >
      {"ports": {"https": 8501}, "tls": {"https": {"cert_file": "/consul/config/certs/server.pem",
      "key_file": "/consul/config/certs/server-key.pem"}}}
    CONSUL_HTTP_ADDR: https://localhost:8501
    CONSUL_CACERT: /consul/config/certs/ca.pem
  healthcheck: { test: "consul members && curl -sS --cacert $$CONSUL_CACERT $$CONSUL_HTTP_ADDR/v1/status/leader" }
---
# One of Consul's other commands
version:
  command: version
  x-ends: { status: 0, log: "Consul v1.22.0" }
keygen:
  command: [keygen]
  x-ends: { status: 0, log: "=" }
---
# What Consul's image rejects
unknown-interface:
  environment: { CONSUL_BIND_INTERFACE: eth7 }
  x-ends: { status: 1, log: "Could not find IP for interface 'eth7', exiting" }
no-data-directory:
  command: consul agent -server
  x-ends: { status: 1, log: "data_dir cannot be empty" }
no-command:
  command: -dev
  x-ends: { status: 127, log: "Usage: " }
foreign-user:
  user: "1234:1234"
  x-ends: { status: 1, log: "peration not permitted" }
---
# An image for one release, as the release workflow builds it
consul:
  build: { context: ., args: { CONSUL_VERSION: "2.0" } }
  healthcheck: { test: "consul members | grep -q ' 2.0.0 ' && consul version | grep -q v2.0.0" }
