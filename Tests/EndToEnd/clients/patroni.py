# SPDX-License-Identifier: MIT
"""Tests the failover of two PostgreSQL servers whose Patroni lock is in a simulated Consul.

usage: patroni.py BINARY

Needs Debian's packages patroni, python3-consul and postgresql.
"""

import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import PROCESS_TIMEOUT, Cluster, free_ports, get, wait_for

# PostgreSQL does not run as root.
USER = "postgres" if os.geteuid() == 0 else None


class Node:
    def __init__(self, name, folder, consul):
        self.name = name
        self.data = folder / name
        self.rest, self.port = free_ports(2)
        login = {
            "superuser": {"username": "postgres", "password": "p"},
            "replication": {"username": "replicator", "password": "r"},
        }
        settings = {
            "scope": "orders",
            "name": name,
            "consul": {"host": consul, "register_service": True},
            "restapi": {
                "listen": f"127.0.0.1:{self.rest}",
                "connect_address": f"127.0.0.1:{self.rest}",
            },
            "bootstrap": {
                "dcs": {"ttl": 20, "loop_wait": 1, "retry_timeout": 5},
                "pg_hba": [
                    "host all all 127.0.0.1/32 md5",
                    "host replication all 127.0.0.1/32 md5",
                ],
            },
            "postgresql": {
                "listen": f"127.0.0.1:{self.port}",
                "connect_address": f"127.0.0.1:{self.port}",
                "data_dir": str(self.data),
                "pgpass": str(folder / f"{name}.pgpass"),
                "bin_dir": sorted(glob.glob("/usr/lib/postgresql/*/bin"))[-1],
                "authentication": login,
                "parameters": {"unix_socket_directories": str(folder)},
            },
        }
        file = folder / f"{name}.yml"
        file.write_text(json.dumps(settings))

        self.log = open(folder / f"{name}.log", "w")
        self.process = subprocess.Popen(
            ["patroni", str(file)], user=USER, cwd=folder, stdout=self.log, stderr=subprocess.STDOUT
        )

    def role(self):
        """Returns `master`, `replica`, or an empty string if PostgreSQL isn't running yet."""
        assert self.process.poll() is None, f"Patroni ended with status {self.process.returncode}"
        try:
            with urllib.request.urlopen(
                f"http://127.0.0.1:{self.rest}/patroni", timeout=2
            ) as response:
                state = json.load(response)
        except OSError:
            return ""

        return state["role"] if state["state"] == "running" else ""

    def kill(self):
        """Kills the node, as if its machine had failed."""
        self.process.kill()
        self.process.wait()
        postmaster = self.data / "postmaster.pid"
        if postmaster.exists():
            os.kill(int(postmaster.read_text().split()[0]), signal.SIGKILL)


def fail_over(cluster, folder):
    # Use a client agent, as a real database would. A crashed server's port would be closed.
    consul = cluster.agents["c1"]
    nodes = []
    try:
        nodes.append(Node("first", folder, consul))
        wait_for("the first node leads", PROCESS_TIMEOUT, lambda: nodes[0].role() == "master")
        nodes.append(Node("second", folder, consul))
        wait_for("the second node follows", PROCESS_TIMEOUT, lambda: nodes[1].role() == "replica")
        cluster.sim("crash", "leader", "-for", "5s")

        until = time.monotonic() + 10
        while time.monotonic() < until:
            roles = [node.role() for node in nodes]
            assert roles == ["master", "replica"], f"after a crash of Consul's leader: {roles}"
            time.sleep(0.5)

        nodes[0].kill()

        begin = time.monotonic()
        wait_for("the second node leads", 60, lambda: nodes[1].role() == "master")
        print(
            f"Patroni: the second node leads {time.monotonic() - begin:.0f} s after the end of the first"
        )

        # The TTL check of the first node can outlast its session.
        primaries = f"http://{consul}/v1/health/service/orders?passing&tag=primary"
        wait_for(
            "Consul lists only the new primary",
            60,
            lambda: [entry["Service"]["Port"] for entry in get(primaries)] == [nodes[1].port],
        )
    except BaseException:
        for node in nodes:
            print(f"== {node.name}\n" + pathlib.Path(node.log.name).read_text()[-3000:])
        raise
    finally:
        for node in nodes:
            if node.process.poll() is None:
                node.kill()


folder = pathlib.Path(tempfile.mkdtemp(prefix="patroni-"))
if USER:
    shutil.chown(folder, USER)

try:
    with Cluster(sys.argv[1], "-sim-clients", "1") as cluster:
        fail_over(cluster, folder)
finally:
    shutil.rmtree(folder)
