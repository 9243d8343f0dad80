#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Records a snapshot of a real Consul datacenter, and its HTTP and DNS responses.

    record_datacenter.py BINARY FOLDER

Starts three servers and five client agents on 127.0.1.x, fills the datacenter, kills one client
agent, and writes FOLDER/state.snap and FOLDER/responses.json (see README.md). Needs Linux, where
all of 127.0.0.0/8 is loopback.
"""

import argparse
import contextlib
import http.client
import http.server
import json
import pathlib
import subprocess
import tempfile
import threading
import time

import contractlib

MANAGEMENT_TOKEN = "aaaaaaaa-0000-0000-0000-000000000001"
WEB_TOKEN = "aaaaaaaa-0000-0000-0000-000000000002"

# The name, rack and zone of each agent.
AGENTS = [
    ("server-1", "r1", "a"),
    ("server-2", "r2", "a"),
    ("server-3", "r3", "b"),
    ("app-1", "r1", "a"),
    ("app-2", "r2", "a"),
    ("app-3", "r3", "b"),
    ("billing", "r2", "a"),
    ("app-4", "r3", "b"),
]
FAILED_AGENT = "app-4"

CONFIG_ENTRIES = [
    {"Kind": "proxy-defaults", "Name": "global", "Config": {"local_connect_timeout_ms": 1000}},
    {"Kind": "service-defaults", "Name": "api", "Protocol": "http", "Meta": {"team": "core"}},
    {
        "Kind": "service-resolver",
        "Name": "api",
        "ConnectTimeout": "15s",
        "DefaultSubset": "v1",
        "Subsets": {"v1": {"Filter": "Service.Meta.version == 1"}},
    },
    {
        "Kind": "service-intentions",
        "Name": "api",
        "Sources": [{"Name": "web", "Action": "allow"}, {"Name": "*", "Action": "deny"}],
    },
    {"Kind": "terminating-gateway", "Name": "egress", "Services": [{"Name": "db"}]},
]


class Target(http.server.BaseHTTPRequestHandler):
    """The target of health checks. The path of a request is the status of its response."""

    def do_GET(self):
        self.send_response(int(self.path[1:]))
        self.end_headers()
        # Consul fetches the key set of an auth method on creation, and accepts an empty one.
        self.wfile.write(b"{}")

    def log_message(self, *args):
        pass


class Datacenter:
    """A cluster of real agents. `cleanup` is the ExitStack that stops them."""

    def __init__(self, binary, cleanup):
        folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        self.dns_port, rpc_port, serf_port, *http_ports = contractlib.free_ports(3 + len(AGENTS))
        self.http_ports = dict(zip((name for name, _, _ in AGENTS), http_ports))
        self.processes = {}

        target = cleanup.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Target))
        threading.Thread(target=target.serve_forever, daemon=True).start()
        cleanup.callback(target.shutdown)
        self.target = f"127.0.0.1:{target.server_port}"

        for number, (name, rack, zone) in enumerate(AGENTS, 1):
            config = {
                "node_name": name,
                "node_id": f"11111111-2222-3333-4444-{number:012}",
                "node_meta": {"rack": rack, "zone": zone},
                "data_dir": str(folder / name),
                "bind_addr": f"127.0.1.{number}",
                "retry_join": [f"127.0.1.1:{serf_port}"],
                "retry_interval": "1s",
                "ports": {
                    "http": self.http_ports[name],
                    "dns": self.dns_port if number == 1 else -1,
                    "server": rpc_port,
                    "serf_lan": serf_port,
                    "serf_wan": -1,
                    "grpc_tls": -1,
                },
                "acl": {
                    "enabled": True,
                    "default_policy": "deny",
                    "tokens": {"agent": MANAGEMENT_TOKEN},
                },
                "enable_script_checks": True,
                # By default, the catalog gets the new output of a check after about five minutes.
                "check_update_interval": "0s",
                "disable_update_check": True,
                "log_level": "error",
            }
            if name.startswith("server-"):
                config.update(server=True, bootstrap_expect=3)
                config["acl"]["tokens"]["initial_management"] = MANAGEMENT_TOKEN

            path = folder / f"{name}.json"
            path.write_text(json.dumps(config))
            command = [binary, "agent", f"-config-file={path}"]
            process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
            self.processes[name] = cleanup.enter_context(process)
            cleanup.callback(process.kill)

        wait_until("every agent has registered", lambda: self.registered_agents() == len(AGENTS))

    def registered_agents(self):
        return sum("rack" in (node["Meta"] or {}) for node in self.get("/v1/catalog/nodes"))

    def request(self, method, path, body=None, agent="server-1"):
        """Returns the body of the response. Raises a RuntimeError unless the status is 200."""
        if isinstance(body, dict):
            body = json.dumps(body)

        connection = http.client.HTTPConnection("127.0.0.1", self.http_ports[agent], timeout=30)
        with contextlib.closing(connection):
            connection.request(method, path, body, {"X-Consul-Token": MANAGEMENT_TOKEN})
            response = connection.getresponse()
            data = response.read()

        if response.status != 200:
            raise RuntimeError(f"{method} {path}: {response.status} {data.decode()}")
        return data

    def get(self, path, agent="server-1"):
        return json.loads(self.request("GET", path, agent=agent))

    def put(self, path, body=None, agent="server-1"):
        return json.loads(self.request("PUT", path, body, agent) or "null")


def wait_until(description, condition, timeout=180):
    deadline = time.monotonic() + timeout
    last_error = None
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (OSError, RuntimeError) as error:
            last_error = error
        time.sleep(1)

    raise TimeoutError(f"timed out waiting until {description}") from last_error


def add_services(dc):
    def register(agent, name, port, *checks, **fields):
        service = {"Name": name, "Port": port, "Checks": checks, **fields}
        dc.put("/v1/agent/service/register", service, agent)

    def http_check(status):
        return {"HTTP": f"http://{dc.target}/{status}", "Interval": "2s", "Timeout": "10s"}

    def tcp_check(address):
        return {"TCP": address, "Interval": "2s"}

    def script_check(status):
        return {"Args": ["sh", "-c", f"echo status {status}; exit {status}"], "Interval": "2s"}

    # The same ID on every node, and no address of its own.
    register("app-1", "web", 8080, http_check(200), Tags=["v1", "primary"])
    register(
        "app-2", "web", 8080, http_check(429), Tags=["v1"], Weights={"Passing": 9, "Warning": 2}
    )
    register("app-3", "web", 8080, http_check(503), Tags=["v2"])
    register(FAILED_AGENT, "web", 8080, http_check(200), Tags=["v2"])

    # Distinct IDs, two of them on one node, with addresses of their own.
    register(
        "app-1",
        "api",
        9001,
        tcp_check(dc.target),
        {"Name": "Heartbeat", "CheckID": "api-heartbeat", "TTL": "30m", "Notes": "Sent by api"},
        ID="api-1",
        Address="127.0.2.1",
        Meta={"version": "1"},
        TaggedAddresses={"wan": {"Address": "198.51.100.1", "Port": 443}},
        Weights={"Passing": 10, "Warning": 1},
        Connect={
            "SidecarService": {
                "Port": 21000,
                "Checks": [tcp_check(dc.target), {"Name": "Alias", "AliasService": "api-1"}],
                "Proxy": {"Upstreams": [{"DestinationName": "db", "LocalBindPort": 5432}]},
            }
        },
    )
    dc.put("/v1/agent/check/pass/api-heartbeat?note=alive", agent="app-1")
    register("app-1", "api", 9002, tcp_check("127.0.0.1:1"), ID="api-2", Address="127.0.2.2")
    register("app-3", "api", 9001, script_check(0), ID="api-3", Address="127.0.2.3")

    # Only in rack r2. One node has the name of the service.
    register("billing", "billing", 7000, script_check(1), EnableTagOverride=True)
    register("app-2", "billing", 7000, {"TTL": "30m", "Status": "passing"})

    # One instance is in maintenance, and the other one is on a node that is.
    register("app-2", "cache", 6379, {"TTL": "30m", "Status": "warning"})
    register("server-3", "cache", 6379, tcp_check(dc.target))
    dc.put("/v1/agent/service/maintenance/cache?enable=true&reason=Resizing", agent="app-2")
    dc.put("/v1/agent/maintenance?enable=true&reason=Kernel+update", agent="server-3")

    register("app-3", "cron", 0)
    register("billing", "reports", 7100, {"AliasNode": "app-3", "AliasService": "web"})
    register("app-3", "egress", 8443, tcp_check(dc.target), Kind="terminating-gateway")
    dc.put("/v1/agent/check/register", {"ID": "disk", "Name": "Disk", **script_check(0)}, "app-1")

    external = {
        "Node": "managed-db",
        "Address": "db.example.com",
        "NodeMeta": {"external-node": "true", "external-probe": "false"},
        "Service": {"ID": "db-1", "Service": "db", "Port": 5432, "Tags": ["primary"]},
        "Check": {
            "CheckID": "db-http",
            "Name": "Database status",
            "ServiceID": "db-1",
            "Status": "passing",
            "Definition": http_check(200),
        },
    }
    dc.put("/v1/catalog/register", external)


def add_data(dc):
    dc.put("/v1/kv/config/web/greeting?flags=42", "Grüße".encode())
    dc.put("/v1/kv/config/binary", bytes([0, 1, 254, 255]))
    dc.put("/v1/kv/config/empty/")
    session = dc.put("/v1/session/create", {"Name": "billing-leader"}, "billing")["ID"]
    dc.put(f"/v1/kv/locks/billing?acquire={session}", "billing")

    for entry in CONFIG_ENTRIES:
        dc.put("/v1/config", entry)

    query = {"Name": "healthy-web", "Service": {"Service": "web", "OnlyPassing": True}}
    dc.request("POST", "/v1/query", query)


def add_acls(dc):
    def add_policy(name, *rules):
        dc.put("/v1/acl/policy", {"Name": name, "Rules": "\n".join(rules)})
        return [{"Name": name}]

    # DNS requests use the anonymous token.
    rules = [f'{kind}_prefix "" {{ policy = "read" }}' for kind in ("node", "service", "query")]
    anonymous = {"Description": "Anonymous Token", "Policies": add_policy("dns", *rules)}
    dc.put("/v1/acl/token/00000000-0000-0000-0000-000000000002", anonymous)

    policies = add_policy(
        "web", 'service "web" { policy = "write" }', 'key_prefix "config/web/" { policy = "read" }'
    )
    dc.put("/v1/acl/role", {"Name": "web", "Policies": policies})
    dc.put(
        "/v1/acl/token", {"SecretID": WEB_TOKEN, "Description": "web", "Roles": [{"Name": "web"}]}
    )

    config = {"JWKSURL": f"http://{dc.target}/200", "ClaimMappings": {"sub": "name"}}
    dc.put("/v1/acl/auth-method", {"Name": "workloads", "Type": "jwt", "Config": config})
    rule = {"AuthMethod": "workloads", "BindType": "service", "BindName": "${value.name}"}
    dc.put("/v1/acl/binding-rule", rule)


def checks_are_synced(dc):
    """Returns whether every periodic check has run, and the catalog agrees with the agents."""

    def result(check):
        return check["Node"], check["CheckID"], check["Status"], check["Output"]

    catalog = {result(check) for check in dc.get("/v1/health/state/any")}
    return all(
        result(check) in catalog and (check["Output"] or not check["Interval"])
        for agent in dc.processes
        for check in dc.get("/v1/agent/checks", agent).values()
    )


def fill(dc):
    add_acls(dc)
    add_services(dc)
    add_data(dc)

    wait_until("the catalog has the results of all checks", lambda: checks_are_synced(dc))
    dc.processes[FAILED_AGENT].kill()
    path = f"/v1/health/node/{FAILED_AGENT}?filter=CheckID==serfHealth"
    wait_until("the agent has failed", lambda: dc.get(path)[0]["Status"] == "critical")


def responses(dc):
    """Returns the requests and their responses, in the format of responses.json."""
    # Consul returns the tags of a service in random order.
    services = {name: sorted(tags) for name, tags in dc.get("/v1/catalog/services").items()}
    paths = ["catalog/nodes", "catalog/services", "health/state/any"]
    for name in sorted(services):
        paths += [f"health/service/{name}", f"health/service/{name}?passing"]
    paths += ["health/connect/api", "health/connect/db", "health/connect/web"]
    paths += [f"config/{entry['Kind']}" for entry in CONFIG_ENTRIES]
    paths += ["kv/?recurse", "session/list", "connect/intentions", "query"]
    paths += [f"acl/{kind}" for kind in ("policies", "roles", "tokens")]
    paths += ["acl/auth-methods", "acl/auth-method/workloads", "acl/binding-rules"]
    pairs = [{"request": {"path": f"/v1/{p}"}, "response": dc.get(f"/v1/{p}")} for p in paths]
    pairs[paths.index("catalog/services")]["response"] = services

    names = ["healthy-web.query", "api.connect", "billing.node", "managed-db.node"]
    for name, tags in sorted(services.items()):
        names += [f"{name}.service"] + [f"{tag}.{name}.service" for tag in tags]
    for name in names:
        for kind in ["A"] if name.endswith(".node") else ["A", "SRV"]:
            request = {"name": f"{name}.consul", "type": kind}
            # Over UDP, Consul responds with at most three records.
            response = contractlib.dns_query(dc.dns_port, request["name"], kind, tcp=True)
            pairs.append({"request": request, "response": response})

    return pairs


def record(dc, folder):
    """Saves a snapshot and the responses. Returns whether they stayed the same around it."""
    before = responses(dc)
    time.sleep(5)
    (folder / "state.snap").write_bytes(dc.request("GET", "/v1/snapshot"))
    lines = (json.dumps(pair, ensure_ascii=False, separators=(",", ":")) for pair in before)
    (folder / "responses.json").write_text("[\n" + ",\n".join(lines) + "\n]\n", encoding="utf-8")
    return responses(dc) == before


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("binary", help="a real Consul")
    parser.add_argument("folder", type=pathlib.Path)
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)

    with contextlib.ExitStack() as cleanup:
        dc = Datacenter(options.binary, cleanup)
        fill(dc)
        wait_until("the responses are stable", lambda: record(dc, options.folder))


if __name__ == "__main__":
    main()
