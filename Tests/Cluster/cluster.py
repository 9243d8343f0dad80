# SPDX-License-Identifier: MIT
"""A cluster that an experiment can ask and break, as processes (real or simulated) or as one simulation."""
import http.client, json, math, os, random, re, shutil, signal, socket, struct, subprocess, threading, time
from concurrent.futures import Future, wait
from datetime import datetime

now, sleep = time.monotonic, time.sleep
ROOT = "00000000-0000-4000-8000-000000000001"
ACL = {"acl": {"enabled": True, "default_policy": "deny", "down_policy": "extend-cache",
               "tokens": {"initial_management": ROOT, "agent": ROOT}}}
METRICS = {"telemetry": {"prometheus_retention_time": "1h", "disable_hostname": True}}


def until(condition, timeout, since=None, every=0.2):
    """Seconds from `since` (or now) until the condition holds, or "never" after the timeout."""
    since = since or now()
    while not condition():
        if now() - since > timeout:
            return "never"
        sleep(every)
    return now() - since


def sleep_until(moment):
    sleep(max(0, moment - now()))


def later(function, *args, **options):
    """Runs the function beside the experiment. `.result()` waits for it."""
    future = Future()

    def run():
        try:
            future.set_result(function(*args, **options))
        except Exception as error:
            future.set_exception(error)
    threading.Thread(target=run, daemon=True).start()
    return future


def together(**functions):
    """Runs the functions side by side, and returns their results under the same names."""
    return {name: f.result() for name, f in [(name, later(f)) for name, f in functions.items()]}


def order(a, b):
    return "none" if a is None else "lower" if a < b else "higher" if a > b else "same"


def plain(text):
    """A message without what differs from run to run: addresses, IDs, and the number of hops between servers."""
    text = re.sub(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "ID", text)
    text = re.sub(r"\d+\.\d+\.\d+\.\d+(:\d+)?", "ADDR", text)
    return text.replace("rpc error making call: ", "").strip()[:160]


class Answer:
    """`status` is 0 without an answer. `said` is the status, with the message if it is an error."""

    def __init__(self, began, status, raw, headers=()):
        self.at, self.took, self.status, self.raw = now(), now() - began, status, raw
        self.headers = {name.lower(): value for name, value in headers}
        self.ok = status == 200
        self.index = int(self.headers["x-consul-index"]) if "x-consul-index" in self.headers else None
        try:
            self.json = json.loads(raw) if self.ok else None
        except ValueError:
            self.json = None
        self.list = self.json or []
        self.said = "200" if self.ok else ("%s %s" % (status or "", plain(raw.decode(errors="replace")))).strip()


def request(address, method, path, body=None, token=None, timeout=30):
    began, connection = now(), http.client.HTTPConnection(address, timeout=timeout)
    try:
        data = body if body is None or isinstance(body, (bytes, str)) else json.dumps(body)
        connection.request(method, path, data, {"X-Consul-Token": token} if token else {})
        r = connection.getresponse()
        return Answer(began, r.status, r.read(), r.getheaders())
    except (OSError, http.client.HTTPException) as error:
        kinds = {socket.timeout: b"no answer", ConnectionRefusedError: b"refused"}
        return Answer(began, 0, kinds.get(type(error), b"closed"))
    finally:
        connection.close()


class Cluster:
    """Agents are s1, s2, … and c1, c2, …; in a second datacenter s1.dc2 and so on."""

    def __init__(self, binary, real, folder, servers=3, clients=1, dc2=None, config=None):
        self.binary, self.real, self.folder, self.children, self.over = binary, real, folder, [], False
        self.sizes = {"dc1": (servers, clients), **({"dc2": dc2} if dc2 else {})}
        self.names = ["%s%d%s" % (kind, i + 1, "" if dc == "dc1" else "." + dc)
                      for dc, size in self.sizes.items() for kind, n in zip("sc", size) for i in range(n)]
        self.servers = self.names[:servers]
        # The multiplier is Consul's default, which -dev would lower.
        self.config = {"disable_update_check": True, "performance": {"raft_multiplier": 5}, **(config or {})}
        self.token = ROOT if "acl" in self.config else None
        self.http, self.dns_at, self.random = {}, {}, random.Random()

    def spawn(self, log, *args, **environment):
        with open(os.path.join(self.folder, log + ".log"), "a") as file:
            self.children.append(subprocess.Popen(
                [self.binary, *args], stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True,
                env={**{k: v for k, v in os.environ.items() if not k.startswith("CONSUL_")},
                     "CHECKPOINT_DISABLE": "1", "CONSUL_SIM_CONSUL_VERSION": "1.22.7", **environment}))
        return self.children[-1]

    def write(self, name, content):
        with open(os.path.join(self.folder, name), "w") as file:
            json.dump(content, file)
        return file.name

    def close(self):
        self.over = True
        for child in self.children:
            if child.poll() is None:
                os.killpg(child.pid, signal.SIGKILL)
                child.wait()

    def settle(self):
        """Waits until every agent has synced, and autopilot calls all servers healthy voters."""
        def settled(dc, servers, clients):
            at = "s1" if dc == "dc1" else "s1." + dc
            health = self.get(at, "operator/autopilot/health", timeout=3).json or {}
            nodes = self.get(at, "catalog/nodes", timeout=3).list
            return (sum(s["Voter"] and s["Healthy"] for s in health.get("Servers") or []) == servers
                    and sum(bool(n["TaggedAddresses"]) for n in nodes) == servers + clients)
        if self.time_until(lambda: all(settled(dc, *size) for dc, size in self.sizes.items()), 150) >= 150:
            raise RuntimeError("the cluster did not start")
        self.sleep(4)

    # The cluster's time. It is virtual in a simulation with a seed, so an experiment with RUNS must use no other clock.

    def now(self):
        return now()

    def sleep(self, seconds):
        sleep(max(0, seconds))

    def ticks(self, duration, every=1):
        """Yields the elapsed seconds at regular intervals."""
        began = self.now()
        for i in range(round(duration / every)):
            self.sleep(began + i * every - self.now())
            yield self.now() - began

    def time_until(self, condition, limit):
        """The seconds until the condition holds, or until the limit has passed."""
        return next((elapsed for elapsed in self.ticks(limit, 0.5) if elapsed >= limit or condition()), limit)

    # Requests. Without `token`, they have the management token; token="" sends none.

    def call(self, method, agent, path, body=None, token=None, timeout=30):
        return request(self.http[agent], method, "/v1/" + path, body, self.token if token is None else token, timeout)

    def get(self, *args, **options):
        return self.call("GET", *args, **options)

    def put(self, *args, **options):
        return self.call("PUT", *args, **options)

    def must(self, agent, path, body=None, **options):
        """A write that prepares the experiment."""
        answer = self.put(agent, path, body, **options)
        if not answer.ok:
            raise RuntimeError("PUT %s at %s: %s" % (path, agent, answer.said))
        return answer.json

    def send(self, agent, path, body=None):
        """Starts a write that may have to wait. Returns the coming answer."""
        return later(self.put, agent, path, body)

    def block(self, agent, path, wait, index=None, token=None):
        """Starts a blocking query, by default from the present index. Returns that index and the coming answer."""
        index = index or self.get(agent, path, token=token).index
        path += "%sindex=%d&wait=%ds" % ("&" if "?" in path else "?", index, wait)
        return index, later(self.get, agent, path, token=token, timeout=wait + 30)

    def watch(self, agent, path, wait=300, token=None):
        """Follows blocking queries as a good client does. Returns the growing list of answers."""
        answers = [self.get(agent, path, token=token)]

        def follow(index):
            while not self.over:
                answers.append(self.block(agent, path, wait, index, token)[1].result())
                index = answers[-1].index or index
                sleep(0.1 if answers[-1].index else 1)
        later(follow, answers[0].index)
        return answers

    def dns(self, agent, name, timeout=12):
        """The response code and the number of A records, such as "NOERROR 1"."""
        question = b"".join(bytes([len(part)]) + part.encode() for part in name.split(".")) + b"\0\0\1\0\1"
        host, port = self.dns_at[agent].split(":")
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.settimeout(timeout)
            s.sendto(struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + question, (host, int(port)))
            try:
                _, flags, _, count = struct.unpack(">4H", s.recv(4096)[:8])
            except OSError:
                return "no answer"
        return "%s %d" % ({0: "NOERROR", 2: "SERVFAIL", 3: "NXDOMAIN"}.get(flags & 15, flags & 15), count)

    def command(self, agent, log, *args):
        """Starts one of Consul's commands. `output(log)` has what it printed."""
        return self.spawn(log, *args, CONSUL_HTTP_ADDR=self.http[agent], CONSUL_HTTP_TOKEN=self.token or "")

    def output(self, log):
        with open(os.path.join(self.folder, log + ".log")) as file:
            return [plain(line) for line in file if line.strip()]

    # What many experiments need.

    def peers(self, agent):
        return (self.get(agent, "operator/raft/configuration?stale", timeout=3).json or {}).get("Servers") or []

    def roles(self):
        """The leader, then the followers."""
        leader = next(s["Node"] for s in self.peers("c1" if "c1" in self.http else "s1") if s["Leader"])
        return [leader] + [s for s in self.servers if s != leader]

    def member(self, agent, name):
        states = {m["Name"]: m["Status"] for m in self.get(agent, "agent/members").list}
        return ["unknown", "alive", "leaving", "left", "failed"][states.get(name, 0)]

    def writable(self, agent):
        return self.put(agent, "kv/probe", "x", timeout=1).ok

    def session(self, agent, **fields):
        return self.must(agent, "session/create", fields)["ID"]

    def lives(self, agent, session):
        """False only if Consul says that the session is gone."""
        return self.get(agent, "session/info/%s?stale" % session, timeout=3).json != []

    def acquire(self, agent, key, session):
        answer = self.put(agent, "kv/%s?acquire=%s" % (key, session), "x")
        return answer.json if answer.ok else answer.said

    def service(self, agent, name, token=None, **check):
        """Registers a service with a passing TTL check, whose ID is service:NAME."""
        check = {"TTL": "1h", "Status": "passing", **check}
        self.must(agent, "agent/service/register", {"Name": name, "Port": 1, "Check": check}, token=token)

    def external(self, agent, name, id):
        """Registers an instance that is only in the catalog, on a node without an agent."""
        self.must(agent, "catalog/register", {"Node": "ext", "Address": "127.0.0.1", "Service": {"Service": name, "ID": id}})

    def health(self, agent, name):
        """What the catalog says of a service with one instance: passing, warning, critical or missing."""
        answer = self.get(agent, "health/service/%s?stale" % name, timeout=5)
        if not answer.list:
            return "missing" if answer.ok else answer.said
        states = [check["Status"] for check in answer.list[0]["Checks"]]
        return next((s for s in ("critical", "warning") if s in states), "passing")

    def rtt(self, a, b):
        """The milliseconds between two nodes, as `consul rtt` computes them from the catalog's coordinates."""
        known = {entry["Node"]: entry["Coord"] for entry in self.get("s1", "coordinate/nodes").list}
        raw = math.dist(known[a]["Vec"], known[b]["Vec"]) + known[a]["Height"] + known[b]["Height"]
        adjusted = raw + known[a]["Adjustment"] + known[b]["Adjustment"]
        return 1000 * (adjusted if adjusted > 0 else raw)

    def metric(self, agent, name, label=""):
        """The values of a Prometheus metric's series that have this label. Needs the configuration METRICS."""
        lines = self.get(agent, "agent/metrics?format=prometheus").raw.decode().splitlines()
        return [float(line.split()[-1]) for line in lines if re.match(name + "[ {]", line) and label in line]

    def new_token(self, name, rules):
        """Makes a policy and a token with it. Returns the token."""
        self.must("s1", "acl/policy", {"Name": name, "Rules": rules})
        return self.must("s1", "acl/token", {"Policies": [{"Name": name}]})


def ids(answer):
    """The instances in an answer of /v1/health/service/, or its error."""
    return sorted(entry["Service"]["ID"] for entry in answer.list) if answer.ok else answer.said


class Processes(Cluster):
    """A process for each agent, broken with signals. `addresses` yields free loopback addresses."""

    def open(self, addresses, port):
        self.process, self.addresses, self.ip = {}, addresses, dict(zip(self.names, addresses))
        self.ports = dict(zip(["http", "dns", "server", "serf_lan", "serf_wan", "grpc_tls"], range(port, port + 6)))
        if self.real and b"Consul v1.7." in subprocess.check_output([self.binary, "version"]):
            del self.ports["grpc_tls"]
            self.config.pop("use_streaming_backend", None)
        for name in self.names:
            if name in self.servers[3:]:                 # a fourth and fifth server join a cluster that runs
                until(lambda: self.get("s1", "status/leader").json, 60)
            self.start(name)

    def start(self, name, wipe=False, **settings):
        """Unlike a simulation in one process, this also takes the name of a new agent, and settings for it."""
        if name not in self.names:
            self.names.append(name)
            self.ip[name] = next(self.addresses)
        self.http[name], self.dns_at[name] = ("%s:%d" % (self.ip[name], self.ports[kind]) for kind in ("http", "dns"))
        node, dc, data = name.replace(".", "-"), name.partition(".")[2], os.path.join(self.folder, name)
        if wipe:
            shutil.rmtree(data)
        servers = [n for n in self.names if n[0] == "s" and n.partition(".")[2] == dc]
        config = {**self.config, "node_name": node, "datacenter": dc or "dc1", "data_dir": data, "ports": self.ports,
                  "bind_addr": self.ip[name], "client_addr": self.ip[name], "retry_interval": "1s",
                  "retry_join": [self.ip[s] for s in servers if s != name]}
        if name in servers:
            config.update(server=True, bootstrap_expect=min(3, len(servers)))
            if dc:
                config.update(retry_join_wan=[self.ip["s1"]], retry_interval_wan="1s")
        control = [] if self.real else ["-sim-addr", "%s:%d" % (self.ip[name], self.ports["http"] + 6)]
        self.process[name] = self.spawn(name, "agent", "-config-file", self.write(name + ".json", {**config, **settings}), *control)
        if until(lambda: self.get(name, "agent/version", timeout=2).status, 60, every=0.1) == "never":
            raise RuntimeError("%s did not start: %s" % (name, self.output(name)[-1:]))

    def signal(self, number, names):
        for name in names:
            self.process[name].send_signal(number)

    def kill(self, *names):
        self.signal(signal.SIGKILL, names)
        for name in names:
            self.process[name].wait()

    def freeze(self, *names):
        self.signal(signal.SIGSTOP, names)

    def thaw(self, *names):
        self.signal(signal.SIGCONT, names)

    def running(self, name):
        return self.process[name].poll() is None


class Simulation(Cluster):
    """All agents in one process of the simulator, broken with its faults."""
    flags = ()

    def open(self, addresses, port):
        ready = os.path.join(self.folder, "ready.json")
        sizes = ",".join("%s=%d+%d" % (dc, *size) for dc, size in self.sizes.items())
        if len(self.names) == 1:                         # a lone agent would take the machine's name
            self.config["node_name"] = "s1"
        self.spawn("simulation", "agent", "-dev", "-http-port", "0", "-sim-datacenters", sizes, "-sim-ready-file", ready,
                   "-log-level", "info", "-config-file", self.write("config.json", self.config), *self.flags)
        if until(lambda: os.path.exists(ready), 60) == "never":
            raise RuntimeError("the simulation did not start: %s" % self.output("simulation")[-1:])
        with open(ready) as file:
            ready = json.load(file)
        self.control = ready["sim_addr"]
        for agent in ready["agents"]:
            self.http[agent["name"]], self.dns_at[agent["name"]] = agent["http"][0], agent["dns"][0]

    def post(self, path, body):
        answer = request(self.control, "POST", "/sim/v1/" + path, body)
        if not 200 <= answer.status < 300:
            raise RuntimeError("%s %s: %s" % (path, body, answer.said))

    def fault(self, kind, names, **fields):
        self.post("faults", {"kind": kind, "selector": ",".join(names), **fields})

    def start(self, name, wipe=False):
        self.fault("restart", [name], wipe_data=wipe)
        until(lambda: self.running(name), 10, every=0.1)

    def kill(self, *names):
        self.fault("crash", names)

    def freeze(self, *names):
        self.fault("pause", names)

    def thaw(self, *names):
        self.fault("resume", names)

    def cut(self, *groups, only=None):
        for group in groups:
            others = [name for other in groups if other != group for name in other]
            self.post("faults", {"kind": "partition", "from": group, "to": others, **({"only": only} if only else {})})

    def heal(self):
        answer = request(self.control, "DELETE", "/sim/v1/faults")
        if not 200 <= answer.status < 300:
            raise RuntimeError("heal: %s" % answer.said)

    def slow(self, name, seconds):
        self.fault("slow", [name], latency="%dms" % round(1000 * seconds))

    def running(self, name):
        return self.get(name, "agent/version", timeout=2).said not in ("refused", "closed")


class SeededSimulation(Simulation):
    """A simulation with a fixed seed and a paused clock, which `sleep` advances. A request that has to wait,
    such as one without a leader, must be started with `send`."""

    def __init__(self, seed, *args, **options):
        super().__init__(*args, **options)
        self.flags = ("-sim-seed", str(seed), "-sim-paused")
        self.random.seed(seed)

    def now(self):
        return datetime.fromisoformat(request(self.control, "GET", "/sim/v1/clock").json["now"]).timestamp()

    def sleep(self, seconds):
        if seconds > 0:
            self.post("clock/advance", {"by": "%dus" % round(1e6 * seconds)})

    def send(self, agent, path, body=None):
        # Through the control API, because an advance waits half a second for an ordinary client after each late response.
        answer = later(request, self.control, "PUT", "/sim/v1/agents/%s/v1/%s" % (agent, path), body, self.token)
        wait([answer], 0.05)                             # lets the request arrive before the clock advances
        return answer
