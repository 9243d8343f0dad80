# SPDX-License-Identifier: MIT
"""Checks that the copy of a datacenter responds like its source, and never touches production.

usage: datacenter_copy.py BINARY [DURATION]

Compares copies of the snapshots in fixtures/datacenters with the responses of the real Consuls,
at once and after DURATION (24h) of virtual time. A second fake-consul is the live source. Needs
Linux, where all of 127.0.0.0/8 is loopback.
"""

import base64
import contextlib
import http.client
import http.server
import ipaddress
import itertools
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import wait_for

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "Tests/Contract"))
from contractlib import dns_query

BINARY = os.path.abspath(sys.argv[1])
DURATION = sys.argv[2] if len(sys.argv) > 2 else "24h"
FIXTURES = sorted((ROOT / "fixtures/datacenters").glob("*/state.snap"))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("CONSUL_")}

# The management token of the fixtures and of the live source.
MANAGEMENT = "aaaaaaaa-0000-0000-0000-000000000001"
# Only ends a test that hangs.
TIMEOUT = 600


def expect(what, actual, expected):
    if actual != expected:
        sys.exit(f"datacenter copy: {what}:\n  expected {expected!r}\n  but got  {actual!r}")


def expect_text(what, text, part):
    if part not in text:
        sys.exit(f"datacenter copy: {what}: expected {part!r} in:\n{text}")


def command(*arguments, status=0, token=""):
    """Runs fake-consul, and checks its exit status."""
    done = subprocess.run(
        [BINARY, *map(str, arguments)],
        env={**ENVIRONMENT, "CONSUL_HTTP_TOKEN": token},
        capture_output=True,
        text=True,
        timeout=TIMEOUT,
        check=False,
    )
    expect(f"status of {arguments}, after\n{done.stdout}{done.stderr}", done.returncode, status)
    return done


def send(address, method, path, body=None, token=MANAGEMENT):
    """Returns the response and its body."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT)) as connection:
        headers = {"X-Consul-Token": token} if token else {}
        connection.request(method, path, body and json.dumps(body), headers)
        response = connection.getresponse()
        return response, response.read()


class Simulation(contextlib.AbstractContextManager):
    """`fake-consul agent -dev` on free ports. Requests go to its first server."""

    def __init__(self, *flags, **environment):
        self.folder = tempfile.TemporaryDirectory()
        self.log = pathlib.Path(self.folder.name, "log")
        ready = pathlib.Path(self.folder.name, "ready.json")
        ports = ["-http-port=0", "-dns-port=0", "-grpc-port=-1", "-sim-addr=127.0.0.1:0"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [BINARY, "agent", "-dev", "-log-level=warn", f"-sim-ready-file={ready}"]
                + [*ports, *map(str, flags)],
                env={**ENVIRONMENT, **environment},
                stdout=log,
                stderr=subprocess.STDOUT,
            )

        def has_started():
            expect(f"status, after\n{self.log.read_text()}", self.process.poll(), None)
            return "Web UI" in self.log.read_text() and ready.read_text()

        try:
            self.ready = json.loads(wait_for("the start", TIMEOUT, has_started))
        except BaseException:
            self.__exit__()
            raise
        self.address = self.ready["agents"][0]["http"][0]

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.folder.cleanup()

    def call(self, method, path, body=None, token=MANAGEMENT):
        response, data = send(self.address, method, path, body, token)
        expect(f"{method} {path}: {data[:300]}", response.status, 200)
        return json.loads(data or "null")

    def get(self, path, token=MANAGEMENT):
        return self.call("GET", path, token=token)

    def sim(self, *arguments):
        command("sim", *arguments, "-sim-addr", self.ready["sim_addr"])


class Listener(http.server.HTTPServer):
    """An HTTP server on loopback that runs in a thread, and handles connections in order."""

    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.log = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """Ignores connections that the client has reset."""

    def take_log(self):
        log, self.log = self.log, []
        return log


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body, headers=()):
        self.send_response(status)
        for name, value in [*headers, ("Content-Length", len(body))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


# The fixtures


def without_indexes(value):
    """Removes the fields that only serve to detect changes."""
    if isinstance(value, list):
        return [without_indexes(each) for each in value]
    if isinstance(value, dict):
        kept = [name for name in value if not name.endswith(("Index", "Hash"))]
        return {name: without_indexes(value[name]) for name in kept}
    return value


def with_real_addresses(response, copy, server_port):
    """Translates the addresses and ports of a response back, with the ready file."""
    real = {"8300": str(server_port)}
    for source, simulated in copy.ready["addresses"].items():
        real.update(zip(simulated.split(":"), source.split(":")))

    def hexadecimal(address):
        return ipaddress.ip_address(address).packed.hex()

    # SRV records name an address as 7f000201.addr.dc1.consul.
    real.update({hexadecimal(a): hexadecimal(b) for a, b in real.items() if "." in a})
    pattern = r'127\.[\d.]+|7f\w{6}(?=\.addr)|(?<="Port": )\d+|\d+(?= \S+\.consul\.")'
    return json.loads(re.sub(pattern, lambda m: real.get(m[0], m[0]), json.dumps(response)))


def compare_responses(copy, pairs, when):
    recorded = {pair["request"].get("path"): pair["response"] for pair in pairs}
    server_port = recorded["/v1/health/service/consul"][0]["Service"]["Port"]
    dns_port = int(copy.ready["agents"][0]["dns"][0].split(":")[1])

    for pair in pairs:
        request, expected = pair["request"], pair["response"]
        if "name" in request:
            response = dns_query(dns_port, request["name"], request["type"], True, timeout=TIMEOUT)
            actual = with_real_addresses(response, copy, server_port)
            for section in ("answer", "additional"):
                actual[section].sort()
        else:
            actual = with_real_addresses(copy.get(request["path"]), copy, server_port)
            if request["path"] == "/v1/catalog/services":
                actual = {name: sorted(tags) for name, tags in actual.items()}

        expect(f"{request} {when}", without_indexes(actual), without_indexes(expected))


def call_instances(copy, pairs):
    """Calls every instance at the address in the catalog. Returns the number that responded."""

    def location(entry):
        service = entry["Service"]
        return f"{service['Address'] or entry['Node']['Address']}:{service['Port']}"

    count = 0
    for pair in pairs:
        path = pair["request"].get("path", "")
        if not re.fullmatch(r"/v1/health/service/[\w-]+", path) or path.endswith("/consul"):
            continue

        for source, entry in zip(pair["response"], copy.get(path), strict=True):
            serf = [each["Status"] for each in source["Checks"] if each["CheckID"] == "serfHealth"]
            if not serf or not source["Service"].get("Port"):
                continue

            address, service = location(entry), source["Service"]["Service"]
            expect("the ready file", copy.ready["addresses"].get(location(source)), address)
            try:
                body = json.loads(send(address, "GET", "/")[1])
                responder = body["service"], body["instance"].split("/")[1]
                count += 1
            except ConnectionError:
                responder = None

            expected = (service, source["Node"]["Node"]) if serf == ["passing"] else None
            expect(f"the instance at {address}", responder, expected)

    return count


def check_fixture(snapshot):
    # In the copy, the WAN address of api-1 is the same as its other addresses.
    text = snapshot.with_name("responses.json").read_text().replace("198.51.100.1", "127.0.2.1")
    pairs = [
        pair
        for pair in json.loads(text)
        if pair["request"].get("path", "/v1/health/").startswith(("/v1/health/", "/v1/catalog/"))
    ]

    # The catalog shows this port, which the real servers didn't have.
    with Simulation("-sim-from", snapshot, "-sim-keep-tokens", "-grpc-tls-port=-1") as copy:
        compare_responses(copy, pairs, "at once")
        expect("responding instances", call_instances(copy, pairs), 13)
        copy.sim("advance", DURATION)
        compare_responses(copy, pairs, f"after {DURATION}")
        expect("responding instances", call_instances(copy, pairs), 13)

    print(f"datacenter copy: {len(pairs)} responses equal those of Consul {snapshot.parent.name}")


# A live source


class Production(Handler):
    """The target of the source's checks, key set and peering. It logs every connection."""

    def setup(self):
        super().setup()
        self.server.log.append("a connection")

    def do_GET(self):
        self.server.log[-1] = self.path
        self.respond(200, b'{"keys":[]}')


class Proxy(Handler):
    """Logs the requests to the source, of any method, and forwards the GET requests."""

    def parse_request(self):
        is_valid = super().parse_request()
        self.server.log.append((time.monotonic(), self.command, self.path))
        return is_valid

    def do_GET(self):
        token = self.headers["X-Consul-Token"]
        response, body = send(self.server.source, "GET", self.path, token=token)
        headers = [pair for pair in response.getheaders() if pair[0].startswith("X-Consul-")]
        self.respond(response.status, body, headers)


def fill(source, production, folder):
    def put(path, body):
        return source.call("PUT", "/v1/" + path, body)

    def check(**target):
        return {"Interval": "1s", "Timeout": "10m", **target}

    url = "http://" + production.address
    checks = {
        "web": check(HTTP=url + "/check"),
        "cache": check(TCP=production.address),
        "cron": check(Args=["sh", "-c", f'touch "{folder}/script of the $ROLE"']),
    }
    for port, (name, definition) in enumerate(checks.items(), 18080):
        put("agent/service/register", {"Name": name, "Port": port, "Check": definition})

    external = {
        "Node": "managed-db",
        "Address": "127.0.0.1",
        "Service": {"Service": "db", "Port": production.server_port},
        "Check": {"Name": "db", "Status": "passing", "Definition": check(HTTP=url + "/external")},
    }
    put("catalog/register", external)
    put("acl/auth-method", {"Name": "jwt", "Type": "jwt", "Config": {"JWKSURL": url + "/keys"}})

    # The source dials dc2, which has a second address.
    dc2 = source.ready["agents"][-1]["http"][0]
    response = json.loads(send(dc2, "POST", "/v1/peering/token", {"PeerName": "dc1"})[1])
    peer = json.loads(base64.b64decode(response["PeeringToken"]))
    peer["ServerAddresses"].append(production.address)
    token = base64.b64encode(json.dumps(peer).encode()).decode()
    source.call("POST", "/v1/peering/establish", {"PeerName": "dc2", "PeeringToken": token})

    put("kv/config/greeting?flags=42", "hello")
    put("config", {"Kind": "service-defaults", "Name": "web", "Protocol": "http"})
    sources = [{"Name": "web", "Action": "allow"}]
    put("config", {"Kind": "service-intentions", "Name": "db", "Sources": sources})
    source.call("POST", "/v1/query", {"Name": "any-web", "Service": {"Service": "web"}})

    def has_run_all_checks():
        statuses = [check["Status"] for check in source.get("/v1/health/state/any")]
        return statuses == ["passing"] * 6

    wait_for("the source's checks", TIMEOUT, has_run_all_checks)


def create_token(source, name, rules):
    source.call("PUT", "/v1/acl/policy", {"Name": name, "Rules": rules})
    return source.call("PUT", "/v1/acl/token", {"Policies": [{"Name": name}]})["SecretID"]


def take_requests(proxy):
    """Checks the requests since the last call, and returns their paths."""
    log = proxy.take_log()
    for _, method, target in log:
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(target).query, keep_blank_values=True)
        expect(f"method and ?stale of {target}", (method, "stale" in query), ("GET", True))

    # A request is logged before its response, so a slow machine only makes the pauses longer.
    times = [arrival for arrival, _, _ in log]
    pauses = [later - earlier for earlier, later in itertools.pairwise(times)]
    expect("pauses under 50ms", [pause for pause in pauses if pause < 0.049], [])
    return [target.split("?")[0] for _, _, target in log]


def check_live_source(source):
    proxy = Listener(Proxy)
    proxy.source = source.address
    url = "http://" + proxy.address

    def content(simulation):
        paths = ["health/state/any", "kv/?recurse", "query"]
        paths += ["config/service-defaults", "connect/intentions"]
        found = {path: without_indexes(simulation.get("/v1/" + path)) for path in paths}
        services = simulation.get("/v1/catalog/services")
        return {**found, "tags": {name: sorted(tags) for name, tags in services.items()}}

    with Simulation("-sim-from", url, "-sim-keep-tokens", CONSUL_HTTP_TOKEN=MANAGEMENT) as copy:
        expect("the copy with a management token", content(copy), content(source))
        response, _ = send(copy.address, "GET", "/v1/kv/config/greeting", token="")
        expect("reading a key without a token", response.status, 403)
        copy.sim("reset")
    expect("the requests with a management token", take_requests(proxy), ["/v1/snapshot"])

    policies = [{"Name": "builtin/global-read-only"}]
    read_only = source.call("PUT", "/v1/acl/token", {"Policies": policies})["SecretID"]
    with Simulation("-sim-from", url, CONSUL_HTTP_TOKEN=read_only) as copy:
        expect("the copy with a read-only token", content(copy), content(source))
        expect_text("the banner", copy.log.read_text(), "ACLs are not copied")
    paths = take_requests(proxy)
    expect("repeated requests", len(paths), len(set(paths)))

    scenario = pathlib.Path(source.folder.name, "scenario.hcl")
    scenario.write_text(
        'duration = "1s"\nstep { put = "a" }\nexpect { always = "instances of web = 1" }'
    )
    command("scenario", "run", scenario, "-from", url, "-seeds", "1..5", token=MANAGEMENT)
    expect("the requests of a seed search", take_requests(proxy), ["/v1/snapshot"])

    rules = 'node_prefix "" { policy = "read" }\nservice "web" { policy = "read" }'
    errors = {
        create_token(source, "partial", rules): "the token sees only part of the catalog",
        "": "ACLs are enabled; set CONSUL_HTTP_TOKEN",
    }
    for token, error in errors.items():
        # The HTTP port is taken, so an agent that listened too early would report that instead.
        ready = pathlib.Path(source.folder.name, "rejected.json")
        flags = [f"-http-port={proxy.server_port}", f"-sim-ready-file={ready}"]
        done = command("agent", "-dev", "-sim-from", url, *flags, status=1, token=token)
        expect_text("the error", done.stdout + done.stderr, f"cannot copy {url}: {error}")
        expect("a ready file after the error", ready.exists(), False)
        take_requests(proxy)

    print(f"datacenter copy: a read-only token needs {len(paths)} stale GET requests")


def check_isolation(snapshot, production, folder):
    def connections():
        """Returns the connections since the last call, including those in the backlog."""
        send(production.address, "GET", "/end")
        return set(production.take_log()) - {"/end"}

    expect("the source's connections", connections(), {"/check", "/keys", "a connection"})
    expect("the source's script ran", (folder / "script of the source").exists(), True)

    def encoded(document):
        return base64.urlsafe_b64encode(json.dumps(document).encode()).decode().rstrip("=")

    jwt = ".".join(map(encoded, [{"alg": "RS256", "kid": "new"}, {"sub": "web"}, "signature"]))
    flags = ["-sim-keep-tokens", "-enable-script-checks"]
    with Simulation("-sim-from", snapshot, *flags, ROLE="copy") as copy:
        expect_text("the banner", copy.log.read_text(), "Peerings and imported services are not")
        expect("peerings", copy.get("/v1/peerings"), [])

        login = {"AuthMethod": "jwt", "BearerToken": jwt}
        _, error = send(copy.address, "POST", "/v1/acl/login", login, token="")
        expect_text("a login", error.decode(), "doesn't contact other hosts")

        for fault in ["crash web", "pause cache", "restart cron", "restart machine:s1", "heal"]:
            copy.sim(*fault.split())
            copy.sim("advance", "1m")

        copy.call("PUT", "/v1/agent/reload")
        copy.sim("advance", "10m")
        statuses = [check["Status"] for check in copy.get("/v1/health/state/any")]
        expect("the checks after the faults", statuses, ["passing"] * 6)

        # A real probe or script would need real time.
        copy.sim("sleep", "3s")

    expect("the copy's connections", connections(), set())
    expect("the copy ran the script", (folder / "script of the copy").exists(), False)
    print("datacenter copy: no check, script, key set or peer of the source was contacted")


def check_production(folder):
    production = Listener(Production)
    snapshot = folder / "source.snap"
    acl = {"enabled": True, "default_policy": "deny"}
    acl["tokens"] = {"initial_management": MANAGEMENT, "agent": MANAGEMENT}
    configuration = folder / "source.json"
    configuration.write_text(json.dumps({"acl": acl, "enable_script_checks": True}))

    flags = ["-sim-datacenters=dc1=1+1,dc2=1", f"-config-file={configuration}"]
    with Simulation(*flags, ROLE="source") as source:
        fill(source, production, folder)
        check_live_source(source)
        snapshot.write_bytes(send(source.address, "GET", "/v1/snapshot")[1])

    check_isolation(snapshot, production, folder)


# Ports and commands


def check_taken_port(folder):
    # The socket has the port on all addresses, but accepts no connections.
    with socket.socket() as other:
        other.bind(("0.0.0.0", 0))
        taken = other.getsockname()[1]
        node = {"Node": "n1", "Role": "server", "Address": "10.0.0.1"}
        node["Services"] = [{"Service": "web", "Port": taken}]
        topology = folder / "taken.json"
        topology.write_text(json.dumps({"Nodes": [node]}))

        with Simulation("-sim-from", topology) as copy:
            (entry,) = copy.get("/v1/health/service/web")
            port = entry["Service"]["Port"]
            note = f"Port {taken} is not available here, so its instances use {port}."
            expect_text("the banner", copy.log.read_text(), note)

            address = f"{entry['Node']['Address']}:{port}"
            expect("the ready file", copy.ready["addresses"][f"10.0.0.1:{taken}"], address)
            expect("the instance", json.loads(send(address, "GET", "/")[1])["instance"], "web/n1")

    print("datacenter copy: a port that is taken is replaced")


def check_commands(folder):
    snapshot = FIXTURES[-1]
    text = command("topology", "-from", snapshot).stdout
    for secret in [MANAGEMENT, "config/web", "HTTP GET"]:
        expect(f"{secret} in the topology", secret in text, False)

    topology = folder / "topology.json"
    topology.write_text(text)
    again = command("topology", "-from", topology).stdout
    expect("the topology of a topology file", again, text)

    for source in (snapshot, topology):
        done = command("run", "-sim-from", source, "--", BINARY, "catalog", "services")
        expect_text("the notes of run", done.stderr, "External nodes keep their real addresses")
        services = "api api-sidecar-proxy billing cache consul cron db egress reports web"
        expect(f"the services of {source.name}", done.stdout.split(), services.split())

        report = folder / f"report of {source.stem}.json"
        done = command("scenario", "run", "leader-loss", "-from", source, "-report", report)
        expect_text("the scenario", done.stderr, "dc1: 3 servers, 5 client agents")
        expect_text("the report", report.read_text(), "server-")

    print("datacenter copy: topology, run and scenario run work with a copy")


expect("fixtures", len(FIXTURES) >= 2, True)
for fixture in FIXTURES:
    check_fixture(fixture)

with tempfile.TemporaryDirectory() as name:
    for part in (check_production, check_taken_port, check_commands):
        part(pathlib.Path(name))
