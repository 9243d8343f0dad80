#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs the commands of a deployment guide in order, from the encryption key to the restored snapshot, on a cluster
# of three servers with ACLs. They call `consul`, which is a link to our binary. usage: deployment_guide.sh BINARY
set -euo pipefail
binary=$(realpath "$1")
folder=$(mktemp -d)
cd "$folder"
ln -s "$binary" consul
export PATH=$folder:$PATH
trap 'kill "$agent" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$folder"' EXIT

consul version
consul keygen > encrypt-key
cat > consul.hcl <<EOF
datacenter = "ish-chat-dc1"
data_dir = "$folder/data"
server = true
bootstrap_expect = 3
acl = { enabled = true  default_policy = "deny"  enable_token_persistence = true  down_policy = "extend-cache" }
encrypt = "$(cat encrypt-key)"
performance { raft_multiplier = 1 }
EOF
consul validate consul.hcl
consul agent -config-file consul.hcl -bind 127.0.0.1 -sim-servers 3 -http-port 0 -dns-port -1 -grpc-port -1 \
    -sim-ready-file ready.json > agent.log 2>&1 &
agent=$!
until [ -s ready.json ]; do
    if ! kill -0 "$agent" || ((SECONDS > 300)); then cat agent.log; echo "the agent did not start"; exit 1; fi
    sleep 0.05
done
CONSUL_HTTP_ADDR=$(python3 -c 'import json; print(json.load(open("ready.json"))["agents"][0]["http"][0])')
export CONSUL_HTTP_ADDR

consul acl bootstrap | tee bootstrap
CONSUL_HTTP_TOKEN=$(awk '/^SecretID/ { print $2 }' bootstrap)
export CONSUL_HTTP_TOKEN

printf '%s "" {\n  policy = "read"\n}\n' key_prefix service_prefix node_prefix > anonymous-policy.hcl
printf '%s "" {\n  policy = "write"\n}\n' agent node service > agent-policy.hcl
consul acl policy create -name anonymous -rules @anonymous-policy.hcl
consul acl policy create -name agent -rules @agent-policy.hcl
consul acl token create -description "Agent Token" -policy-name agent
consul acl token create -description "Anonymous Token" -policy-name anonymous
consul acl policy list
consul acl token list

consul kv put old-prefix/color blue
consul snapshot save backup.snap
consul kv delete -recurse old-prefix/
if consul kv get old-prefix/color 2> /dev/null; then echo "the key is still there"; exit 1; fi
consul snapshot restore backup.snap
test "$(consul kv get old-prefix/color)" = blue

consul info > info
consul operator raft list-peers
consul members | tee members
test "$(grep -c alive members)" = 3
