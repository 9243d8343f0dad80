#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Traefik 3.7.1: each change in Consul's catalog replaces the generated default certificate.
#
# No router uses TLS. Still, registering a service makes Traefik generate a new key pair, whereas polling an unchanged
# catalog doesn't. Output seen: "1 key without changes, 4 keys after 3 registrations".
#
# Exits with 1 if the counts differ from that. Needs micromamba, curl and openssl.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p); wait; rm -rf "$folder"' EXIT
micromamba create --quiet --yes --prefix "$folder/env" --channel conda-forge traefik=3.7.1 consul=1.7.3

"$folder/env/bin/consul" agent -dev -hcl 'disable_update_check = true
    ports { http = 28500 server = 28300 serf_lan = 28301 serf_wan = -1 dns = -1 grpc = -1 }' > /dev/null &
sleep 5
"$folder/env/bin/traefik" --global.checknewversion=false --global.sendanonymoususage=false \
    --entrypoints.web.address=127.0.0.1:28080 --providers.consulcatalog.refreshinterval=1s \
    --providers.consulcatalog.endpoint.address=127.0.0.1:28500 > /dev/null &
sleep 10

count_keys() {
    sleep 6
    openssl s_client -connect 127.0.0.1:28080 < /dev/null 2> /dev/null | openssl x509 -noout -modulus >> "$folder/keys"
    sort -u "$folder/keys" | wc -l
}

for _ in 1 2; do
    unchanged=$(count_keys)
done
for name in a b c; do
    curl -fsS --noproxy '*' -X PUT -d "{\"Name\": \"$name\", \"Port\": 80}" 127.0.0.1:28500/v1/agent/service/register
    changed=$(count_keys)
done
echo "$unchanged key without changes, $changed keys after 3 registrations"
[ "$unchanged $changed" = "1 4" ]
