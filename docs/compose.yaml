# SPDX-License-Identifier: MIT
# Three Consul servers and an application. Clusters with a process for each agent are experimental.
# The first start builds the image, with a release build (see CONTRIBUTING.md#build-times).
#
#     docker compose -f docs/compose.yaml up --build --detach --wait
#     docker compose -f docs/compose.yaml kill consul-server-2
#     docker compose -f docs/compose.yaml exec consul-server-1 fake-consul sim status
#     docker compose -f docs/compose.yaml logs app
#
# The application keeps working when a server is killed. For the web UI, open http://127.0.0.1:8400 and enter the token
# "secret". Outside the containers, run `fake-consul sim status -sim-addr 127.0.0.1:8400 -sim-token secret`.
# Without the two -sim-* flags, the same command works with real Consul servers.
services:
  consul-server-1: &server
    build: ..
    hostname: consul-server-1
    command: >-
      agent -server -bootstrap-expect=3 -client=0.0.0.0
      -retry-join=consul-server-1 -retry-join=consul-server-2 -retry-join=consul-server-3
      -sim-addr=0.0.0.0:8400 -sim-token=secret
    environment:
      CONSUL_SIM_TOKEN: secret
    healthcheck:
      test: curl -fs http://localhost:8500/v1/status/leader | grep :8300
      interval: 2s
      retries: 30
    ports:
      - 127.0.0.1:8400:8400
      - 127.0.0.1:8500:8500

  consul-server-2:
    <<: *server
    hostname: consul-server-2
    ports: []

  consul-server-3:
    <<: *server
    hostname: consul-server-3
    ports: []

  app:
    # Put your application here. This one writes a key every second.
    image: curlimages/curl
    entrypoint: sh -c
    command:
      - while sleep 1; do curl -sS -X PUT -d blue http://$$CONSUL_HTTP_ADDR/v1/kv/color && echo; done
    environment:
      CONSUL_HTTP_ADDR: consul-server-1:8500
    depends_on:
      consul-server-1:
        condition: service_healthy
