#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Lets a build of fake-consul write a sample of everything that it stores.

usage: record_stored_data.py BINARY fixtures/stored/VERSION

Needs Linux. The agents run in namespaces, so the samples have none of this machine's names.
"""

import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

TOKEN = "5a3b1e00-0000-4000-8000-000000000001"
TEN_YEARS = "87600h"
ACL = {
    "enabled": True,
    "default_policy": "allow",
    "enable_token_persistence": True,
    "tokens": {"initial_management": TOKEN},
}
SERVER = {
    "server": True,
    "bootstrap": True,
    "node_name": "sample",
    "data_dir": "server",
    "bind_addr": "127.0.0.1",
    "acl": ACL,
    "encrypt": base64.b64encode(b"a key for samples and tests only").decode(),
    "ports": {"grpc_tls": 8503},
    "performance": {"raft_multiplier": 1},
    "server_rejoin_age_max": "876000h",
}
CLUSTER = {
    "data_dir": "cluster",
    "bind_addr": "127.0.0.1",
    "server_rejoin_age_max": "876000h",
    "simulation": {"servers": 3, "clients": 1},
}
SERVER_READS = """
    kv/?recurse session/list catalog/node/old catalog/node/new health/node/old health/node/new
    coordinate/node/old coordinate/node/new query config/service-defaults config/service-intentions
    acl/tokens acl/policies acl/roles acl/auth-method/old acl/auth-method/new acl/binding-rules
    operator/autopilot/configuration connect/ca/roots peerings
""".split()
AGENT_READS = ["agent/services", "agent/checks"]


class Agent:
    """A running `fake-consul agent`, which remembers the requests that it has got."""

    def __init__(self, config, *flags):
        pathlib.Path("ready").unlink(missing_ok=True)
        file = config.get("node_name", "cluster") + ".json"
        pathlib.Path(file).write_text(json.dumps(config))
        command = [BINARY, "agent", "-config-file", file, "-sim-ready-file", "ready"]
        self.process = subprocess.Popen([*command, *flags], stdout=subprocess.DEVNULL)
        self.requests = []
        while not os.path.exists("ready"):
            assert self.process.poll() is None, "the agent has exited"
            time.sleep(0.05)
        self.agents = json.loads(pathlib.Path("ready").read_text())["agents"]

    def send(self, method, path, body=b"", at=0, timeout=60):
        self.requests.append(f"{method} /v1/{path}")
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        url = f"http://{self.agents[at]['http'][0]}/v1/{path}"
        request = urllib.request.Request(
            url, data or None, {"X-Consul-Token": TOKEN}, method=method
        )
        with urllib.request.urlopen(request, timeout=timeout) as response:
            content = response.read()
        return content if path == "snapshot" else json.loads(content or "null")

    def put(self, path, body=b"", at=0):
        return self.send("PUT", path, body, at)

    def read(self, paths, at=0):
        return {"/v1/" + path: self.send("GET", path, at=at) for path in paths}

    def stop(self):
        self.process.terminate()
        self.process.wait()


def run(*arguments):
    environment = {"CONSUL_HTTP_ADDR": "127.0.0.1:8500", "CONSUL_HTTP_TOKEN": TOKEN}
    command = [BINARY, *arguments]
    return subprocess.check_output(command, env=os.environ | environment, text=True)


def write_everything(agent, name):
    """Sends a write of each kind, and names the new records after `name`."""
    put = agent.put
    service = {"Service": name, "Port": 80, "Tags": ["a"], "Connect": {"Native": True}}
    check = {"Name": "disk", "Status": "warning", "Output": "90%"}
    node = {"Node": name, "Address": "192.0.2.1", "NodeMeta": {"zone": "a"}}
    put("catalog/register", {**node, "Service": service, "Check": check})
    put("catalog/register", {**node, "Service": {"Service": "gone"}})
    put("catalog/deregister", {"Node": name, "ServiceID": "gone"})
    coordinate = {"Vec": [0.25] + [0] * 7, "Error": 1.5, "Adjustment": 0, "Height": 0.5}
    put("coordinate/update", {"Node": name, "Coord": coordinate})

    session = put("session/create", {"Name": name, "Node": name, "NodeChecks": []})
    put(f"kv/{name}/lock?acquire={session['ID']}&flags=7", b"held")
    put(f"kv/{name}/gone", b"x")
    agent.send("DELETE", f"kv/{name}/gone")
    put("txn", [{"KV": {"Verb": "set", "Key": f"{name}/binary", "Value": "/wA="}}])

    put("acl/policy", {"Name": name, "Rules": 'key_prefix "" { policy = "read" }'})
    put("acl/role", {"Name": name, "Policies": [{"Name": name}]})
    put("acl/token", {"Description": name, "Roles": [{"Name": name}]})
    keys = {"JWKSURL": "http://127.0.0.1:8500/v1/kv/keys?raw"}
    put("kv/keys", b'{"keys": []}')
    put("acl/auth-method", {"Name": name, "Type": "jwt", "Config": keys})
    put("acl/binding-rule", {"AuthMethod": name, "BindType": "role", "BindName": name})

    put("config", {"Kind": "service-defaults", "Name": name, "Protocol": "http"})
    put(f"connect/intentions/exact?source=web&destination={name}", {"Action": "deny"})
    put("internal/service-virtual-ip", {"Service": name, "ManualVIPs": ["192.0.2.9"]})
    agent.send("POST", "query", {"Name": name, "Service": {"Service": name}})
    agent.send("POST", "peering/token", {"PeerName": name})
    put("operator/autopilot/configuration", {"MaxTrailingLogs": ord(name[0])})
    agent.send("GET", f"agent/connect/ca/leaf/{name}")

    put("agent/service/register", {"Name": f"{name}-app", "Port": 81, "Meta": {"a": "b"}})
    put("agent/check/register", {"Name": name, "TTL": TEN_YEARS})
    put(f"agent/check/warn/{name}?note=slow")
    put("agent/token/agent", {"Token": TOKEN})
    run("sim", "advance", "10s")


def write_server(expected):
    """The records named `old` end up in the Raft snapshot, and those named `new` in the log."""
    agent = Agent(SERVER | {"raft_snapshot_threshold": 10}, "-sim-seed", "1")
    run("sim", "advance", "10s")
    write_everything(agent, "old")
    run("sim", "advance", "2m")
    agent.stop()

    agent = Agent(SERVER, "-sim-seed", "2", "-sim-record", "server.simrec")
    write_everything(agent, "new")
    agent.put("agent/service/register", {"Name": "gateway", "Kind": "mesh-gateway", "Port": 82})
    run("sim", "advance", "10s")
    expected["servers"] = agent.read(SERVER_READS)
    expected["agent"] = agent.read(AGENT_READS)
    run("sim", "save", "saved")
    agent.process.send_signal(signal.SIGHUP)
    agent.send("GET", "status/leader")
    agent.stop()
    expected["requests"]["server"] = agent.requests

    # Saving a snapshot empties the log.
    shutil.copytree("server", "other")
    agent = Agent(SERVER | {"data_dir": "other"}, "-sim-seed", "2")
    pathlib.Path("state.snap").write_bytes(agent.send("GET", "snapshot"))
    agent.stop()


def write_cluster(expected):
    agent = Agent(CLUSTER, "-sim-seed", "3", "-sim-record", "cluster.simrec")
    run("sim", "advance", "20s")
    agent.put("kv/first", b"1")

    # The old leader must truncate the entry that it could not commit.
    run("sim", "transfer-leadership", "s2")
    run("sim", "advance", "5s")
    run("sim", "partition", "s2")
    with contextlib.suppress(OSError):
        agent.send("PUT", "kv/lost", b"x", at=1, timeout=0.3)
    run("sim", "advance", "20s")
    run("sim", "heal")
    run("sim", "advance", "2m")
    agent.put("kv/second", b"2")

    agent.put("agent/service/register", {"Name": "app", "Port": 80}, at=3)
    probe = {"Name": "probe", "TCP": "127.0.0.1:8500", "Interval": "1h"}
    agent.put("agent/check/register", probe)
    run("sim", "advance", "1h")
    agent.put("agent/check/deregister/probe")
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        question = b"\0\1\1\0\0\1\0\0\0\0\0\0\3app\7service\6consul\0\0\1\0\1"
        client.sendto(question, ("127.0.0.1", 8600))
        client.recv(512)

    pathlib.Path("scenario.hcl").write_text(
        run("sim", "random-faults", "-for", "2m", "-seed", "7", "-print")
    )
    expected["cluster"] = agent.read(["kv/?recurse", "agent/services"], at=3)
    agent.stop()
    expected["requests"]["cluster"] = agent.requests


def write_copy(expected):
    agent = Agent({}, "-dev", "-sim-from", "state.snap", "-sim-record", "copy.simrec")
    agent.send("GET", "status/leader")
    agent.stop()
    expected["requests"]["copy"] = agent.requests


def write_joined_process(expected):
    """Records a process that starts from the checkpoint of a multi-process cluster."""

    def config(number):
        address = f"127.0.0.{number}"
        return {
            "node_name": f"n{number}",
            "bind_addr": address,
            "ports": {"http": 8499 + number, "dns": -1, "grpc": -1, "grpc_tls": -1},
            "data_dir": f"n{number}",
            "retry_join": ["127.0.0.1"] if number > 1 else [],
        }

    first = Agent(config(1), "-server", "-bootstrap", "-sim-seed", "4")
    second = Agent(config(2))
    time.sleep(5)
    first.put("kv/old/lock", b"held")
    first.put("event/fire/deploy", b"1")
    # A process only gets a checkpoint if it would otherwise have to replay many events.
    for _ in range(1500):
        first.send("GET", "status/leader")
    time.sleep(5)

    third = Agent(config(3), "-sim-record", "joined.simrec")
    time.sleep(5)
    third.put("kv/after", b"1")
    second.stop()
    time.sleep(5)
    third.stop()
    first.stop()
    expected["requests"]["joined"] = third.requests


def write_schedule():
    pathlib.Path("search.hcl").write_text(
        'clients = 2\nstep { random_faults = true  for = "5m" }\n'
        'load "jobs" { lockers = 2  lock = "jobs"  hold_time = "10m"\n'
        'misbehavior = "keeps a lost lock" }\nexpect { always = "holders of jobs <= 1" }\n'
    )
    command = [BINARY, "scenario", "run", "search.hcl", "-seeds", "100"]
    result = subprocess.run(command, text=True, capture_output=True)
    schedule = re.search(r"FAKE_CONSUL_SCHEDULE='(.*?)'", result.stdout + result.stderr)
    assert schedule, result.stdout + result.stderr
    pathlib.Path("schedule.json").write_text(schedule[1])


def main():
    assert not (TARGET / "expected.json").exists(), "the samples of a version never change"
    socket.sethostname("sample")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    os.environ["FAKE_CONSUL_CACHE"] = "off"

    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        expected = {"configurations": {"server": SERVER, "cluster": CLUSTER}, "requests": {}}
        write_schedule()
        for write in [write_server, write_cluster, write_copy, write_joined_process]:
            write(expected)

        for name in ["server", "cluster", "saved"]:
            shutil.copytree(name, TARGET / name)
        recordings = pathlib.Path().glob("*.simrec")
        for name in ["state.snap", "scenario.hcl", "schedule.json", *recordings]:
            shutil.copy(name, TARGET)
        (TARGET / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    if os.getpid() != 1:
        namespaces = ["--map-root-user", "--net", "--uts", "--pid", "--fork", "--mount-proc"]
        os.execvp("unshare", ["unshare", *namespaces, sys.executable, *sys.argv])

    BINARY = os.path.abspath(sys.argv[1])
    TARGET = pathlib.Path(sys.argv[2]).resolve()
    main()
