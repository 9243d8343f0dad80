# SPDX-License-Identifier: MIT
# Three Consul servers, a client agent and three instances of a service in a single container, and an application.
# The first start builds the image, with a release build (see CONTRIBUTING.md#build-times).
#
#     docker compose -f docs/compose-single.yaml up --build --detach --wait
#     docker compose -f docs/compose-single.yaml exec consul fake-consul sim crash leader -for 30s
#     docker compose -f docs/compose-single.yaml exec consul fake-consul sim status
#     docker compose -f docs/compose-single.yaml exec app curl -sS http://consul:16001
#     docker compose -f docs/compose-single.yaml logs app
#
# The service is called `web`. Its instances are registered in Consul, and other containers can reach them.
# For the web UI, open http://127.0.0.1:8400 and enter the token "secret".
# Outside the containers, run `fake-consul sim status -sim-addr 127.0.0.1:8400 -sim-token secret`.
services:
  consul:
    build: ..
    command: >-
      agent -dev -client=0.0.0.0 -sim-servers=3 -sim-clients=1 -sim-instances=web=3
      -sim-addr=0.0.0.0:8400 -sim-token=secret
    environment:
      CONSUL_SIM_TOKEN: secret
    healthcheck:
      test: curl -fs http://localhost:8500/v1/status/leader | grep :8300
      interval: 2s
      retries: 30
    ports:
      - 127.0.0.1:8400:8400 # web UI
      - 127.0.0.1:8500:8500 # server s1
      - 127.0.0.1:11500:11500 # client agent c1

  app:
    # Put your application here. This one writes a key every second.
    image: curlimages/curl
    entrypoint: sh -c
    command:
      - while sleep 1; do curl -sS -X PUT -d blue http://$$CONSUL_HTTP_ADDR/v1/kv/color && echo; done
    environment:
      CONSUL_HTTP_ADDR: consul:11500
    depends_on:
      consul:
        condition: service_healthy
