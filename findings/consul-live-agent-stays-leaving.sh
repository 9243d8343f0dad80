#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Consul 1.7.3 (serf 0.9.2): an agent can list a live member as `leaving` indefinitely.
#
# One part of a cluster forces a member to leave, while another part still sees it alive. Autopilot does that to the
# servers behind a partition. When the parts meet, a state exchange turns `left` into a leave intent that isn't gossiped,
# so the member doesn't refute it. Later exchanges carry the intent's own Lamport time, and are ignored as old.
# `consul join` at the member cures it. A report with this symptom: https://github.com/hashicorp/consul/issues/13379
#
# Here the member is killed, forced to leave at "remover", and restarted beside "observer", which then joins "remover".
# Output seen, as the member's status at remover, observer and itself:
#     after the parts meet: alive leaving alive
#     90 s later: alive leaving alive
#     after a join at the member: alive alive alive
#
# Exits with 1 if the output differs from that. Needs Linux and micromamba, and takes two minutes.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill -KILL $(jobs -p) || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
micromamba create --quiet --yes --prefix "$folder/env" --channel conda-forge consul=1.7.3
consul=$folder/env/bin/consul
"$consul" version | sed -n 1p

declare -A address=([remover]=127.0.17.1 [observer]=127.0.17.2 [member]=127.0.17.3)

at() {
    CONSUL_HTTP_ADDR=${address[$1]}:28500 "$consul" "${@:2}"
}

status_at() {
    at "$1" members 2> /dev/null | awk -v name="${2:-member}" '$1 == name { print $3 }'
}

# await OBSERVER SUBJECT STATUS
await() {
    for _ in {1..60}; do
        [ "$(status_at "$1" "$2")" = "$3" ] && return
        sleep 0.5
    done
    echo "$1 doesn't list $2 as $3"
    exit 1
}

start() {
    "$consul" agent -node "$1" -bind "${address[$1]}" -client "${address[$1]}" -data-dir "$folder/$1" \
        -hcl 'disable_update_check = true ports { http = 28500 serf_lan = 28301 dns = -1 }' > /dev/null &
    await "$1" "$1" alive
}

join() {
    at "$1" join "${address[$2]}:28301" > /dev/null
}

expect() {
    seen="$(status_at remover) $(status_at observer) $(status_at member)"
    echo "$1: $seen"
    [ "$seen" = "$2" ]
}

start remover
start observer
start member
join member remover
kill -KILL $!
wait $! 2> /dev/null || true
await remover member failed
at remover force-leave member
await remover member left

rm -r "$folder/member/serf" # or it would rejoin the remover by itself
start member
join member observer
sleep 3
join observer remover
await remover member alive
expect "after the parts meet" "alive leaving alive"
sleep 90 # each agent exchanges its state with another every 30 s
expect "90 s later" "alive leaving alive"
join member remover
sleep 3
expect "after a join at the member" "alive alive alive"
