# SPDX-License-Identifier: MIT
"""Starts and stops an agent as the Go package github.com/hashicorp/consul/sdk/testutil 1.16.4 does.

usage: go_testutil.py BINARY
"""

import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
import uuid

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import PROCESS_TIMEOUT


def free_ports(names):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in names]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return dict(zip(names, ports))


def known_leader(port):
    try:
        with urllib.request.urlopen("http://127.0.0.1:%d/v1/catalog/nodes" % port) as response:
            return (
                response.headers["X-Consul-KnownLeader"] == "true"
                and int(response.headers["X-Consul-Index"]) >= 2
            )
    except urllib.error.URLError:
        return False


with tempfile.TemporaryDirectory() as folder:
    consul = os.path.join(folder, "consul")
    os.symlink(os.path.abspath(sys.argv[1]), consul)

    version = json.loads(subprocess.check_output([consul, "version", "-format=json"]))["Version"]
    node = str(uuid.uuid4())
    ports = free_ports(
        ["dns", "http", "https", "serf_lan", "serf_wan", "server", "grpc", "grpc_tls"]
    )
    with open(os.path.join(folder, "config.json"), "w") as file:
        json.dump(
            {
                "node_name": "node-" + node,
                "node_id": node,
                "performance": {"raft_multiplier": 1},
                "bootstrap": True,
                "server": True,
                "data_dir": os.path.join(folder, "data"),
                "segments": None,
                "disable_update_check": True,
                "log_level": "debug",
                "bind_addr": "127.0.0.1",
                "addresses": {},
                "ports": ports,
                "acl": {"tokens": {}},
                "connect": {
                    "ca_config": {"cluster_id": "11111111-2222-3333-4444-555555555555"},
                    "enabled": True,
                },
                "skip_leave_on_interrupt": True,
                "peering": {"enabled": True},
                "version": version,
            },
            file,
        )

    agent = subprocess.Popen(
        [consul, "agent", "-config-file", file.name], stdout=subprocess.DEVNULL
    )
    try:
        until = time.monotonic() + PROCESS_TIMEOUT
        while not known_leader(ports["http"]):
            if agent.poll() is not None or time.monotonic() > until:
                sys.exit("go testutil: the agent did not become the leader")
            time.sleep(0.02)
        agent.send_signal(signal.SIGINT)
        agent.wait(PROCESS_TIMEOUT)
    finally:
        agent.kill()
        agent.wait()

print("go testutil: the agent starts, becomes the leader and stops")
