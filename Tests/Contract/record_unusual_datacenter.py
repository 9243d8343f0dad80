#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Records a real Consul datacenter whose catalog has unusual records.

    record_unusual_datacenter.py BINARY FOLDER

Starts one server and two client agents on 127.0.2.x, and writes FOLDER/state.snap and
FOLDER/responses.json (see README.md). Needs Linux, where all of 127.0.0.0/8 is loopback.
"""

import argparse
import contextlib
import json
import pathlib
import subprocess
import tempfile
import urllib.request

import contractlib
from record_datacenter import wait_until

AGENTS = ["server-1", "app-1", "app-2"]
CLIENT_SERVICES = [{"name": "consul", "port": 8500}, {"name": "web", "port": 80}]
QUERY = {
    "Template": {"Type": "name_prefix_match", "Regexp": r"\p{Greek}"},
    "Service": {"Service": "web"},
}


def pod(node, meta, service, number):
    name = f"{service}-{number}"
    check = {"CheckID": name, "Type": "kubernetes-readiness", "Status": "passing"}
    return {
        "Node": node,
        "NodeMeta": meta,
        "Service": {"ID": name, "Service": service, "Address": f"127.0.3.{number}", "Port": 8080},
        "Check": {**check, "ServiceID": name},
    }


def on_agent(**records):
    """The catalog keeps these records until the agent's next full sync."""
    return {"Node": "app-1", "SkipNodeUpdate": True, **records}


REGISTRATIONS = [
    {"Node": "label", "NodeMeta": {"example.test/zone": "a"}, "Service": {"Service": "db"}},
    {"Node": "long", "NodeMeta": {"": "blank", "k" * 200: "v" * 600}},
    {"Node": "many", "NodeMeta": {f"k{number}": "v" for number in range(70)}},
    {"Node": "odd name/é", "Service": {"Service": "db", "Port": 70000, "Tags": ["", "a b"]}},
    {"Node": "weights", "Service": {"Service": "db", "Weights": {"Passing": 0, "Warning": -1}}},
    {"Node": "status", "Check": {"CheckID": "c", "Status": "unknown", "Interval": "often"}},
    {"Node": "monitor", "Service": {"Service": "consul", "Port": 8300}},
    {"Node": "serf-case", "Check": {"CheckID": "SERFHEALTH", "Status": "passing"}},
    pod("pool-1-virtual", {"synthetic-node": "true"}, "cart", 1),
    *(pod("k8s-sync", {"external-source": "kubernetes"}, "shop", number) for number in (2, 3, 4)),
    on_agent(Service={"Service": "big-port", "Port": 70000}),
    on_agent(Check={"CheckID": "odd", "Status": "unknown", "ServiceID": "big-port"}),
    {"Node": "app-2", "Address": "127.0.2.3", "NodeMeta": {"example.test/zone": "b"}},
]


def start(binary, cleanup):
    """Starts the agents. Returns the server's HTTP port."""
    folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
    http, rpc, serf = contractlib.free_ports(3)
    for number, name in enumerate(AGENTS, 1):
        config = {
            "node_name": name,
            "data_dir": str(folder / name),
            "bind_addr": f"127.0.2.{number}",
            "client_addr": f"127.0.2.{number}",
            "retry_join": [f"127.0.2.1:{serf}"],
            "retry_interval": "1s",
            "ports": dict(http=http, server=rpc, serf_lan=serf, dns=-1, serf_wan=-1, grpc_tls=-1),
            "disable_update_check": True,
        }
        if number == 1:
            config.update(server=True, bootstrap=True)
        else:
            config.update(services=CLIENT_SERVICES)

        path = folder / f"{name}.json"
        path.write_text(json.dumps(config))
        command = [binary, "agent", f"-config-file={path}"]
        process = cleanup.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
        cleanup.callback(process.kill)

    return http


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("binary", help="a real Consul")
    parser.add_argument("folder", type=pathlib.Path)
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)

    with contextlib.ExitStack() as cleanup:
        port = start(options.binary, cleanup)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def send(method, path, body=None):
            url = f"http://127.0.2.1:{port}/v1/{path}"
            return opener.open(urllib.request.Request(url, body, method=method)).read()

        def get(path):
            return json.loads(send("GET", path))

        wait_until("the agents have registered", lambda: len(get("catalog/service/consul")) == 3)
        wait_until("web is registered", lambda: len(get("catalog/service/web")) == 2)
        for registration in REGISTRATIONS:
            body = json.dumps({"Address": "127.0.0.9", **registration})
            send("PUT", "catalog/register", body.encode())

        send("POST", "query", json.dumps(QUERY).encode())
        (options.folder / "state.snap").write_bytes(send("GET", "snapshot"))
        paths = ["status/peers", "catalog/nodes", "health/state/any", "query"]
        paths += [f"health/service/{name}" for name in get("catalog/services")]
        lines = (f'"{path}":{json.dumps(get(path), separators=(",", ":"))}' for path in paths)
        (options.folder / "responses.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    main()
