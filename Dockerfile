# SPDX-License-Identifier: MIT
# A simulated Consul cluster, as a replacement for Consul's own image. docs/compose.yaml shows it with an application.
#
#     docker build -t fake-consul .
#     docker run --name consul -p 8500:8500 fake-consul
#     docker exec consul fake-consul sim status
#     docker build -t hashicorp/consul:2.0 --build-arg CONSUL_VERSION=2.0 .     # behaves like that release

# The release workflow publishes this binary, so this system determines the oldest glibc in docs/reference/stability.md.
FROM swift:6.3-jammy AS build
WORKDIR /source
COPY . .
RUN bin/build-release \
    && strip -o /fake-consul .build/release/fake-consul \
    && .ci/image-root /fake-consul /image

# Consul 1.16.4's image is also based on Alpine, and has these packages, this user and these folders. Scripts may rely on them.
FROM alpine:3.23
RUN apk add --no-cache ca-certificates curl dumb-init iptables iputils jq libcap openssl su-exec tzdata \
    && addgroup consul && adduser -S -G consul consul \
    && mkdir -p /consul/config /consul/data && chown -R consul:consul /consul
COPY --from=build /image /
VOLUME /consul/data
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
# The control address. Other machines can reach it only with -sim-addr and a token.
EXPOSE 8400
# `docker exec` runs as another user than the agent, so `fake-consul sim` needs the address.
ENV CONSUL_SIM_ADDR=127.0.0.1:8400
# An image cannot see its tag, so the build names the release. Empty for the default one.
ARG CONSUL_VERSION=
ENV CONSUL_SIM_CONSUL_VERSION=$CONSUL_VERSION
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["agent", "-dev", "-client", "0.0.0.0"]
