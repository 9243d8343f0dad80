# SPDX-License-Identifier: MIT
"""Checks that every command returns while the clock is paused, except as listed in docs/guides/time.md.

usage: paused_clock.py BINARY
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster

CONFIGURATION = """
primary_datacenter = "dc1"
encrypt = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="
connect { enabled = true }
acl { enabled = true  default_policy = "allow" }
"""
TOKEN = "11111111-1111-1111-1111-111111111111"
OTHER_KEY = "HS5lJ+XuTlYKWaeGYyG+/A=="
FILES = {
    "root.token": "22222222-2222-2222-2222-222222222222",
    "web.hcl": 'Kind = "service-defaults"\nName = "api"\nProtocol = "http"',
    "ca.json": '{"Provider": "consul", "Config": {"LeafCertTTL": "24h"}}',
}

# These run in order. A leading "!" marks a command that must fail.
COMMANDS = f"""
acl bootstrap root.token
acl policy create -name p
acl policy update -name p -description new
acl policy read -name p
acl policy list
acl role create -name r -policy-name p
acl role read -name r
acl role list
! acl role update -id {TOKEN} -description new
acl token create -accessor {TOKEN} -role-name r
acl token update -accessor-id {TOKEN} -description new
acl token read -accessor-id {TOKEN}
acl token clone -accessor-id {TOKEN}
acl token list
acl token delete -accessor-id {TOKEN}
acl role delete -name r
acl policy delete -name p
acl set-agent-token agent {FILES["root.token"]}
acl templated-policy list
acl templated-policy read -name builtin/dns
acl templated-policy preview -name builtin/dns
! acl auth-method create -name m -type jwt -config '{{"JWKSURL": "http://127.0.0.1:1/keys"}}'
! acl auth-method update -name m
! acl auth-method read -name m
acl auth-method list
! acl auth-method delete -name m
! acl binding-rule create -method m -bind-name b
! acl binding-rule update -id {TOKEN}
! acl binding-rule read -id {TOKEN}
acl binding-rule list
! acl binding-rule delete -id {TOKEN}
! login -method m -bearer-token-file root.token -token-sink-file sink
! logout
services register -name web -port 80
catalog datacenters
catalog nodes
catalog services
config write web.hcl
config list -kind service-defaults
config read -kind service-defaults -name api
config delete -kind service-defaults -name api
connect ca get-config
connect ca set-config -config-file ca.json
connect expose -service web -ingress-gateway ingress -port 8080
intention create api db
intention check api db
intention get api db
intention match db
intention list
intention delete api db
kv put a 1
kv get a
kv export > kv.json
kv import @kv.json
watch -type key -key a
kv delete a
lock jobs true
event -name deploy
info
members
keyring -install {OTHER_KEY}
keyring -list
maint -enable
maint -disable
reload
join 127.0.0.1
force-leave c2
rtt s1 s2
operator autopilot get-config
operator autopilot set-config -max-trailing-logs 300
operator autopilot state
operator raft list-peers
operator raft transfer-leader
! operator raft remove-peer -address 127.0.0.1:9
operator usage instances
peering generate-token -name other
! peering establish -name third -peering-token invalid
peering list
peering read -name other
services export -name web -consumer-peers other
services exported-services
services imported-services
peering exported-services -name other
peering delete -name other
services deregister -id web
snapshot save backup.snap
snapshot restore backup.snap
sim status
sim scale web 2
sim deploy web
sim elect
sim restart c2 -graceful
sim upgrade all -to 1.22
sim heal
sim reset
"""

WAIT_FOR_TIME = ["debug", "exec", "leave", "monitor"]
# These need no agent, start their own, or run until they are stopped. The other `sim` commands send
# a single request.
NOT_CLIENTS = [
    "agent",
    "alerts",
    "connect proxy",
    "exam",
    "keygen",
    "lockstep",
    "replay",
    "resource",
    "run",
    "scenario",
    "sim",
    "snapshot decode",
    "snapshot inspect",
    "tls",
    "topology",
    "validate",
    "version",
]


def check_completeness(commands):
    root = pathlib.Path(__file__).parents[3]
    names = re.findall(
        r"^## (.+?) \|", (root / "Sources/fake-consul/commands.txt").read_text(), re.MULTILINE
    )
    # These sections are shared parts of help texts, and not commands.
    names = [name for name in names if not re.fullmatch(r".* options|faults .*|selectors", name)]
    known = [command.removeprefix("! ") + " " for command in commands + WAIT_FOR_TIME]
    missing = [
        name
        for name in names
        if not any(line.startswith(name + " ") for line in known)
        and not any((name + " ").startswith(other + " ") for other in NOT_CLIENTS)
    ]
    assert not missing, f"not tested with a paused clock: {missing}"
    documentation = (root / "docs/guides/time.md").read_text()
    assert all(f"`{name}`" in documentation for name in WAIT_FOR_TIME)


def run(binary, commands, agent):
    """Runs the commands against an agent of a new cluster, and returns the problems."""
    flags = [
        "-sim-clients",
        "2",
        "-sim-paused",
        "-sim-consul-version",
        "2.0",
        "-hcl",
        CONFIGURATION,
    ]
    problems = []
    with tempfile.TemporaryDirectory() as folder, Cluster(binary, *flags) as cluster:
        for name, text in FILES.items():
            pathlib.Path(folder, name).write_text(text)

        environment = dict(
            os.environ,
            CONSUL_HTTP_ADDR=cluster.agents[agent],
            CONSUL_SIM_ADDR=cluster.sim_addr,
            CONSUL_SIM_CONSUL_VERSION="2.0",
        )
        for command in commands:
            line = 'exec "$0" ' + command.removeprefix("! ")
            try:
                done = subprocess.run(
                    ["sh", "-c", line, binary],
                    cwd=folder,
                    env=environment,
                    capture_output=True,
                    text=True,
                    timeout=30,
                )
            except subprocess.TimeoutExpired:
                problems.append(f"at {agent}, {command} does not return")
                continue

            if (done.returncode != 0) != command.startswith("!"):
                problems.append(
                    f"at {agent}, {command} ends with status {done.returncode}: {done.stderr}"
                )

            environment["CONSUL_HTTP_TOKEN"] = FILES["root.token"]

    return problems


def main():
    binary = os.path.abspath(sys.argv[1])
    commands = COMMANDS.strip().splitlines()
    check_completeness(commands)
    problems = run(binary, commands, "s1") + run(binary, commands, "c1")
    if problems:
        sys.exit("\n".join(problems))
    print(f"{len(commands)} commands return with a paused clock, at a server and at a client agent")


main()
