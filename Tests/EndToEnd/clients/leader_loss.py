# SPDX-License-Identifier: MIT
"""Checks what clients see when a cluster loses its leader, and during a partition.

usage: leader_loss.py BINARY

python-consul writes through a follower while the leader is killed: it gets Consul's errors, and
then writes succeed again. `curl` reads stale values on the isolated side of a partition. Exits with
status 1 at the first difference from Consul.
"""

import json
import pathlib
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import consul
from simulated_cluster import Cluster


def check(description, condition, *details):
    if not condition:
        sys.exit("leader loss: check failed: %s %s" % (description, details))


def client(address):
    host, port = address.rsplit(":", 1)
    return consul.Consul(host=host, port=int(port))


def leader_of(cluster, agent_name):
    """Returns the leader's name, according to the given agent."""
    address = client(cluster.agents[agent_name]).status.leader()
    members = {
        "%s:8300" % m["Addr"]: m["Name"] for m in client(cluster.agents[agent_name]).agent.members()
    }
    return members.get(address)


def write(c, key, value):
    """Returns None if the write succeeded, or else the error message."""
    try:
        return None if c.kv.put(key, value) else "false"
    except consul.ConsulException as error:
        return str(error)


def curl(address, path):
    """Returns the response's headers and body."""
    done = subprocess.run(
        ["curl", "-s", "-i", "-m", "20", "http://%s%s" % (address, path)],
        capture_output=True,
        text=True,
    )
    head, _, body = done.stdout.replace("\r\n", "\n").partition("\n\n")
    headers = dict(line.split(": ", 1) for line in head.split("\n")[1:] if ": " in line)
    return headers, body


def test_leader_loss(cluster):
    first = leader_of(cluster, "s1")
    check("there is a leader", first is not None)

    survivors = [name for name in cluster.agents if name != first]
    c = client(cluster.agents[survivors[0]])
    check("a follower takes writes", write(c, "color", "red") is None)
    cluster.sim("crash", "leader")

    errors = set()
    begin = time.monotonic()
    while True:
        error = write(c, "color", "green")
        if error is None:
            break
        errors.add(error)
        check("the writes go on", time.monotonic() - begin < 20, errors)
        time.sleep(0.05)

    check(
        "the errors are Consul's", any("connect: connection refused" in e for e in errors), errors
    )
    check("the errors are server errors", all("500" in e for e in errors), errors)
    check("another leads", leader_of(cluster, survivors[0]) in survivors)
    cluster.sim("heal")

    returned = client(cluster.agents[first])
    until = time.monotonic() + 20
    while time.monotonic() < until:
        try:
            if returned.kv.get("color")[1]["Value"] == b"green":
                return
        except Exception:  # its port takes a moment to reopen
            pass
        time.sleep(0.05)

    sys.exit("leader loss: the old leader does not come back")


def test_partition(cluster):
    alone = leader_of(cluster, "s1") or leader_of(cluster, "s2")
    others = [name for name in cluster.agents if name != alone]
    c = client(cluster.agents[others[0]])
    check("the cluster writes before the cut", write(c, "color", "before") is None)
    cluster.sim("partition", alone, ",".join(others))

    until = time.monotonic() + 20
    # Calls to the lost leader hang, so the client times out and retries.
    while True:
        done = subprocess.run(
            [
                "curl",
                "-s",
                "-m",
                "1",
                "-X",
                "PUT",
                "-d",
                "after",
                "http://%s/v1/kv/color" % cluster.agents[others[0]],
            ],
            capture_output=True,
            text=True,
        )
        if done.stdout.strip() == "true":
            break

        check("the majority goes on", time.monotonic() < until, done.stdout)

    headers, body = curl(cluster.agents[alone], "/v1/kv/color?stale&raw")
    check("the isolated side is stale", body == "before", body)
    check("it knows of no leader", headers.get("X-Consul-Knownleader") == "false", headers)
    check("it says how old its news is", int(headers.get("X-Consul-Lastcontact", 0)) > 0, headers)
    check(
        "the majority has the new value",
        curl(cluster.agents[others[0]], "/v1/kv/color?raw")[1] == "after",
    )
    check(
        "the isolated side names no leader",
        json.loads(curl(cluster.agents[alone], "/v1/status/leader")[1]) == "",
    )
    cluster.sim("heal")

    until = time.monotonic() + 60
    while curl(cluster.agents[alone], "/v1/kv/color?stale&raw")[1] != "after":
        check("the isolated side catches up", time.monotonic() < until)
        time.sleep(0.1)


with Cluster(sys.argv[1]) as running:
    test_leader_loss(running)

with Cluster(sys.argv[1]) as running:
    test_partition(running)

print("leader loss: clients see the same as with Consul")
