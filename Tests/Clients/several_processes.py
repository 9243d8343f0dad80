# SPDX-License-Identifier: MIT
"""Several processes form one cluster, and survive `kill -9`.

usage: several_processes.py BINARY [ROUNDS]

Every process has an address of its own in 127.0.0.0/8. Ends with status 1 at the first thing that a Consul cluster would do
differently. Then the data directories and logs stay, and the message says where.
"""

import base64
import calendar
import concurrent.futures
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

BINARY = os.path.abspath(sys.argv[1])
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 10
FOLDER = tempfile.mkdtemp(prefix="several-processes-")
# Concurrent runs get different addresses.
NETWORK = "127.%d.%d." % (os.getpid() >> 8 & 127 | 128, os.getpid() & 255)


class Failure(Exception):
    pass


class Process:
    """An agent in a process of its own."""

    all = []

    def __init__(self, name, number, *flags, joins=True):
        self.name, self.address = name, NETWORK + str(number)
        self.log, self.recording = (
            os.path.join(FOLDER, name + ".log"),
            os.path.join(FOLDER, name + ".simrec"),
        )
        contacts = ["-retry-join=%s%d" % (NETWORK, server) for server in (1, 2, 3)] if joins else []
        self.command = [
            BINARY,
            "agent",
            "-node",
            name,
            "-bind",
            self.address,
            "-client",
            self.address,
            "-sim-addr",
            self.address + ":8400",
            "-sim-record",
            self.recording,
            "-data-dir",
            os.path.join(FOLDER, name),
            "-hcl",
            "performance { raft_multiplier = 1 }",
            *contacts,
            *flags,
        ]
        Process.all.append(self)
        self.start()

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=subprocess.STDOUT)
        self.is_killed = False

    def kill(self):
        """Ends the process like `kill -9`."""
        self.check()
        self.is_killed = True
        self.process.kill()

    def check(self):
        """Fails if the process has ended by itself."""
        if not self.is_killed and self.process.poll() is not None:
            with open(self.log) as log:
                last = log.read().strip().splitlines()[-1:]
            raise Failure(
                "%s ended by itself with status %s: %s" % (self.name, self.process.returncode, last)
            )

    def ask(self, method, path, body=None, port=8500, timeout=10):
        """Returns an answer's status and text; None and the reason if there is none."""
        connection = http.client.HTTPConnection(self.address, port, timeout=timeout)
        try:
            connection.request(method, path, body)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return None, repr(error)
        finally:
            connection.close()

    def get(self, path, port=8500):
        """Returns the JSON of an answer, or None if the request failed."""
        status, text = self.ask("GET", path, port=port)
        return json.loads(text) if status == 200 else None

    def must(self, method, path, body=None):
        """Repeats a request until the agent accepts it."""

        def attempt():
            answer = self.ask(method, path, body)
            return answer[0] == 200, answer

        wait("%s accepts %s %s" % (self.name, method, path), attempt)

    def members(self):
        """Returns the names of the members that are alive in this agent's view."""
        return sorted(
            member["Name"]
            for member in self.get("/v1/agent/members") or []
            if member["Status"] == 1
        )


class Writer(threading.Thread):
    """A client that writes numbered keys all the time, each to a random running server."""

    def __init__(self, servers, acknowledged=()):
        super().__init__(daemon=True)
        self.servers, self.is_stopped = servers, False
        self.acknowledged, self.errors = list(acknowledged), {}
        self.number = max(acknowledged, default=0)
        # The time at which the last successful write began.
        self.last_begin = 0
        self.start()

    def run(self):
        while not self.is_stopped:
            self.number += 1
            running = [server for server in self.servers if not server.is_killed]
            if running:
                self.write(random.choice(running), self.number)
            time.sleep(0.01)

    def write(self, server, number):
        begin = time.monotonic()
        status, text = server.ask("PUT", "/v1/kv/numbers/%d" % number, "value %d" % number)
        if (status, text.strip()) == (200, "true"):
            self.acknowledged.append(number)
            self.last_begin = begin
        else:
            self.errors[text.strip()] = self.errors.get(text.strip(), 0) + 1

    def stop(self):
        self.is_stopped = True
        self.join()


def wait(what, condition, seconds=20):
    """Waits until the condition holds. Returns how long that took."""
    begin = time.monotonic()
    while True:
        result, facts = condition()
        if result:
            return time.monotonic() - begin
        for process in Process.all:
            process.check()
        if time.monotonic() - begin > seconds:
            raise Failure("not within %d s: %s. Instead: %s" % (seconds, what, facts))
        time.sleep(0.05)


def same_leader(servers):
    leaders = [server.get("/v1/status/leader") for server in servers]
    return bool(leaders[0]) and len(set(leaders)) == 1, leaders


def are_members(servers):
    """True if all servers are alive in the view of each, and have the same leader."""
    names = sorted(server.name for server in servers)
    views = [[name for name in server.members() if name in names] for server in servers]
    is_same, leaders = same_leader(servers)
    # Autopilot gives a server that was gone for long its vote only after ten seconds.
    group = (servers[0].get("/v1/operator/raft/configuration") or {}).get("Servers", [])
    voters = sorted(server["Node"] for server in group if server["Voter"])
    return is_same and voters == names and all(view == names for view in views), (
        views,
        leaders,
        voters,
    )


def same_trace(servers):
    traces = [server.get("/sim/v1/trace?lines=1", port=8400) for server in servers]
    told = [trace and (trace["recorded"], trace["hash"]) for trace in traces]
    return None not in told and len(set(told)) == 1, told


def check_numbers(servers, acknowledged):
    """Every acknowledged write is there, in the data of every server."""

    def lost(server, mode):
        pairs = server.get("/v1/kv/numbers/?recurse&" + mode) or []
        values = {pair["Key"]: base64.b64decode(pair["Value"]).decode() for pair in pairs}
        missing = [n for n in acknowledged if values.get("numbers/%d" % n) != "value %d" % n]
        return (
            "%d of %d are lost: %s" % (len(missing), len(acknowledged), missing[:20])
            if missing
            else None
        )

    for server in servers:
        facts = lost(server, "consistent")
        if facts:
            raise Failure("%s does not have all acknowledged writes: %s" % (server.name, facts))
    # A follower applies the last writes with the next heartbeat.
    for server in servers:
        wait(
            "all acknowledged writes are in the data of %s" % server.name,
            lambda: (not lost(server, "stale"), lost(server, "stale")),
            5,
        )


def kill_each_in_turn(servers, writer):
    slowest = {"writes again": 0, "member again": 0}
    for number in range(ROUNDS):
        victim = servers[number % 3]
        victim.kill()
        victim.process.wait()
        killed = time.monotonic()
        took = wait(
            "round %d: writes after the end of %s" % (number + 1, victim.name),
            lambda: (writer.last_begin > killed, writer.errors),
        )
        slowest["writes again"] = max(slowest["writes again"], took)
        # Some servers come back before the others have noticed.
        time.sleep(random.uniform(0, 1))
        victim.start()
        took = wait(
            "round %d: %s is a member again" % (number + 1, victim.name),
            lambda: are_members(servers),
            60,
        )
        slowest["member again"] = max(slowest["member again"], took)
    print(
        "several processes: %d rounds, %d writes; %s"
        % (
            ROUNDS,
            len(writer.acknowledged),
            ", ".join("%s after at most %.1f s" % pair for pair in slowest.items()),
        )
    )


def kill_two_at_once(servers):
    """Most processes lose their copy of what has happened. The last one has it, whether or not it leads."""
    slowest = 0
    for survivor in servers:
        victims = [server for server in servers if server is not survivor]
        for victim in victims:
            victim.kill()
        for victim in victims:
            victim.process.wait()
            victim.start()

        def write():
            answer = survivor.ask("PUT", "/v1/kv/survivor", survivor.name)
            return answer[0] == 200, answer

        slowest = max(
            slowest, wait("%s accepts a write after the end of the others" % survivor.name, write)
        )
        wait("all others are back beside %s" % survivor.name, lambda: are_members(servers), 60)
    print("several processes: two of three killed; writes again after at most %.1f s" % slowest)


def leader_ends(servers):
    """After the end of the leader's process, no other agent acknowledges a write before there is a new leader."""
    delays = []
    for _ in range(ROUNDS // 2):
        leader = servers[0].get("/v1/status/leader").split(":")[0]
        victim = next(server for server in servers if server.address == leader)
        others = [server for server in servers if server is not victim]
        answers, killed = [], []

        def write(server):
            while not killed or time.monotonic() < killed[0] + 1:
                begin = time.monotonic()
                answer = server.ask("PUT", "/v1/kv/leader", "x")
                answers.append((begin, time.monotonic(), answer[0] == 200))

        writers = [threading.Thread(target=write, args=(server,)) for server in others * 3]
        for writer in writers:
            writer.start()
        time.sleep(random.uniform(0.2, 0.4))
        victim.kill()
        victim.process.wait()
        killed.append(time.monotonic())
        for writer in writers:
            writer.join()
        later = sorted(answer[1:] for answer in answers if answer[0] > killed[0])
        if later[0][1]:
            raise Failure(
                "a write was acknowledged %.3f s after the end of the leader"
                % (later[0][0] - killed[0])
            )
        delays.append(later[0][0] - killed[0])
        victim.start()
        wait("the former leader is a member again", lambda: are_members(servers), 60)
    print(
        "several processes: the leader ended; first errors after %.3f to %.3f s"
        % (min(delays), max(delays))
    )


def cut_off_one(servers):
    """A process that has lost contact to the others goes on alone, then follows them again, and has their data after a
    restart."""
    alone, others = servers[0], servers[1:]
    alone.must("PUT", "/v1/kv/cut/before", "x")

    def times():
        with open(alone.log) as log:
            return log.read().count("Lost contact")

    before = times()
    for other in others:
        other.process.send_signal(signal.SIGSTOP)
    wait(
        "%s notices that it is alone" % alone.name,
        lambda: (times() > before, "its log says nothing"),
    )
    for other in others:
        other.process.send_signal(signal.SIGCONT)
    wait("all servers are members again", lambda: are_members(servers), 60)
    for number in range(20):
        others[0].must("PUT", "/v1/kv/cut/%d" % number, "x")
    alone.kill()
    alone.process.wait()
    alone.start()
    wait("%s is a member after its restart" % alone.name, lambda: are_members(servers), 60)
    wait(
        "%s has all keys" % alone.name,
        lambda: (
            len(alone.get("/v1/kv/cut/?keys&stale") or []) == 21,
            alone.ask("GET", "/v1/kv/cut/?keys&stale"),
        ),
    )
    print("several processes: one was cut off")


def client_agent(servers):
    """A client agent registers a service, dies and comes back."""
    client = Process("client", 4)
    # Scripts register a service as soon as their agent answers, maybe before it has joined.
    service = json.dumps({"Name": "web", "Port": 80, "Check": {"TTL": "60s"}})
    client.must("PUT", "/v1/agent/service/register", service)
    client.must("PUT", "/v1/agent/check/pass/service:web")

    def web(status):
        """True if all servers show the service, and the client agent's node has this health."""
        views = []
        for server in servers:
            found = server.get("/v1/health/service/web") or []
            views.append(
                {check["CheckID"]: check["Status"] for entry in found for check in entry["Checks"]}
            )
        return all(
            view == {"serfHealth": status, "service:web": "passing"} for view in views
        ), views

    wait("all servers show the service", lambda: web("passing"))
    client.kill()
    client.process.wait()
    wait("the dead client agent is critical", lambda: web("critical"), 30)
    client.start()
    wait("the client agent is healthy again", lambda: web("passing"))
    wait(
        "the client agent still has its service",
        lambda: (
            "web" in (client.get("/v1/agent/services") or {}),
            client.ask("GET", "/v1/agent/services"),
        ),
    )
    return client


def restart_after_load(servers, client):
    """A process that starts after many requests gets a checkpoint. A blocking query elsewhere waits on meanwhile."""
    servers[0].must("PUT", "/v1/kv/watched", "old")
    index, answers = servers[0].get("/v1/kv/watched")[0]["ModifyIndex"], []
    watcher = threading.Thread(
        target=lambda: answers.append(
            servers[1].ask("GET", "/v1/kv/watched?raw&index=%d" % index, timeout=120)
        )
    )
    watcher.start()
    for _ in range(1000):
        client.ask("GET", "/v1/kv/watched")
    client.kill()
    client.process.wait()
    client.start()
    client.must("PUT", "/v1/kv/watched", "new")
    watcher.join()
    if client.get("/sim/v1/trace?lines=1", port=8400)["recorded"] > 1000:
        raise Failure(
            "the restarted process has repeated the requests, instead of loading a checkpoint"
        )
    if answers != [(200, "new")]:
        raise Failure(
            "a blocking query did not last through a restart after many requests: %s" % answers
        )
    wait(
        "the traces are equal after a restart after many requests",
        lambda: same_trace([*servers, client]),
    )


def clock_under_load(servers, client):
    """Requests don't speed up the cluster's time, and a paused clock doesn't hold them up."""
    client.must("PUT", "/v1/agent/check/register", '{"Name": "load", "TTL": "3s"}')
    begin = time.monotonic()
    client.must("PUT", "/v1/agent/check/pass/load")
    while client.get("/v1/agent/checks")["load"]["Status"] == "passing":
        for _ in range(50):
            client.ask("PUT", "/v1/kv/load", "x")
    if time.monotonic() - begin < 2.9:
        raise Failure("under load, a TTL of 3 s ended after %.1f s" % (time.monotonic() - begin))
    client.must("PUT", "/v1/agent/check/deregister/load")
    client.ask("PUT", "/sim/v1/clock", '{"mode": "paused"}', port=8400)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        answers = set(
            pool.map(lambda one: one.ask("PUT", "/v1/kv/load", "x"), [*servers, client] * 50)
        )
    client.ask("PUT", "/sim/v1/clock", '{"mode": "running"}', port=8400)
    if answers != {(200, "true")}:
        raise Failure("writes failed while the clock was paused: %s" % answers)


def jump_while_frozen(servers, client):
    """A process that learns of a jump and of later events at once advances its clock only once."""

    def clock(process):
        now = process.get("/sim/v1/clock", port=8400)["now"]
        return calendar.timegm(time.strptime(now[:19], "%Y-%m-%dT%H:%M:%S")) - time.time()

    client.process.send_signal(signal.SIGSTOP)
    servers[0].ask("POST", "/sim/v1/clock/advance", '{"by": "20s"}', port=8400)
    servers[0].must("PUT", "/v1/kv/load", "x")
    client.process.send_signal(signal.SIGCONT)
    client.must("PUT", "/v1/kv/load", "x")
    if abs(clock(client) - clock(servers[0])) > 10:
        raise Failure(
            "the clocks differ after a jump: %s" % [clock(one) for one in (*servers, client)]
        )


def kill_all(servers, client, writer):
    """Ends all processes at once, and starts them in another order."""
    for process in (*servers, client):
        process.kill()
    for process in (*servers, client):
        process.process.wait()
    writer.stop()
    for process in (client, *reversed(servers)):
        process.start()
        time.sleep(0.3)
    wait("the cluster is back after the end of all processes", lambda: are_members(servers), 30)
    check_numbers(servers, writer.acknowledged)
    wait(
        "the service is back after the end of all processes",
        lambda: (all(server.get("/v1/catalog/service/web") for server in servers), "no service"),
    )


def reset(servers):
    """`sim reset` at one process starts the whole cluster anew."""
    servers[0].must("PUT", "/v1/kv/before", "x")
    status, text = servers[1].ask("POST", "/sim/v1/reset", port=8400)
    if status != 200:
        raise Failure("the reset failed: %s" % text)
    wait("all servers are members after a reset", lambda: are_members(servers))
    for server in servers:
        if server.ask("GET", "/v1/kv/before")[0] != 404:
            raise Failure("%s still has a key after a reset" % server.name)
    servers[2].must("PUT", "/v1/kv/after", "x")
    wait("the traces of all servers are equal after a reset", lambda: same_trace(servers))


def replays(server):
    """The recording of one process has what happened to all."""
    server.kill()
    server.process.wait()
    result = subprocess.run([BINARY, "replay", server.recording], capture_output=True, text=True)
    if result.returncode != 0 or "Replay matches the recording" not in result.stdout:
        raise Failure("the replay failed: %s" % (result.stdout + result.stderr)[-2000:])


def joined_by_hand():
    """Two agents that met through `consul join` find each other after the end of both. One that has left stays away,
    unless it may rejoin."""
    server = Process("host", 7, "-server", "-bootstrap-expect=1", joins=False)
    guest = Process("guest", 8, joins=False)

    def together():
        views = [server.members(), guest.members()]
        return views == [["guest", "host"]] * 2, views

    guest.must("PUT", "/v1/agent/join/" + server.address)
    wait("a join by hand", together)
    for process in (server, guest):
        process.kill()
    for process in (server, guest):
        process.process.wait()
        process.start()
    wait("both find each other after the end of both", together)
    guest.is_killed = True
    guest.ask("PUT", "/v1/agent/leave")
    guest.process.wait(15)
    guest.start()
    wait("the guest runs again", lambda: (guest.members() == ["guest"], guest.members()))
    time.sleep(2)
    if guest.members() != ["guest"]:
        raise Failure("the guest has left, but came back: %s" % guest.members())
    guest.kill()
    guest.process.wait()
    guest.command.append("-rejoin")
    guest.start()
    wait("the guest rejoins if it may", together)
    for process in (server, guest):
        process.kill()
    print("several processes: two joined by hand")


def each_elected_itself():
    """Two servers that have each elected themselves see each other after a join, and both keep their data."""
    servers = [
        Process("own-%d" % n, n, "-server", "-bootstrap-expect=1", joins=False) for n in (9, 10)
    ]
    for server in servers:
        server.must("PUT", "/v1/kv/" + server.name, "x")
    servers[0].must("PUT", "/v1/agent/join/" + servers[1].address)

    def views():
        facts = [(server.members(), server.get("/v1/kv/?keys")) for server in servers]
        return facts == [(["own-10", "own-9"], [server.name]) for server in servers], facts

    wait("both are members and keep their data", views)
    time.sleep(2)
    if not views()[0]:
        raise Failure("two servers that had elected themselves became one: %s" % (views(),))
    for server in servers:
        server.kill()
    print("several processes: two that had elected themselves stayed apart")


def refused(servers, name, number, reason, *flags):
    """A process that does not fit stays alone, and its log says why."""
    stranger = Process(name, number, *flags)
    wait("%s runs" % name, lambda: (stranger.members() == [name], stranger.members()))

    def explains():
        with open(stranger.log) as log:
            text = log.read()
        return reason in text, text[-1000:]

    wait("the log of %s says: %s" % (name, reason), explains)
    time.sleep(1)
    if stranger.members() != [name]:
        raise Failure("%s did not stay alone: %s" % (name, stranger.members()))
    for server in servers:
        if name in server.members():
            raise Failure("%s has let %s join" % (server.name, name))
    stranger.kill()


def longest_gap(servers, action):
    """Returns the most seconds between two writes at one of the servers, until a second after the action."""
    gaps, is_over = [], threading.Event()

    def write(server):
        last = time.monotonic()
        while not is_over.wait(0.05):
            is_written = server.ask("PUT", "/v1/kv/gap", "x")[0] == 200
            gaps.append(time.monotonic() - last)
            last = time.monotonic() if is_written else last

    writers = [threading.Thread(target=write, args=(server,), daemon=True) for server in servers]
    for writer in writers:
        writer.start()
    action()
    time.sleep(1)
    is_over.set()
    for writer in writers:
        writer.join()
    return max(gaps)


def upgrade():
    """Servers go from 1.16 to 1.22 in the ways that were measured with real ones (docs/upgrades.md)."""
    flags = ["-server", "-bootstrap-expect=3", "-sim-consul-version=1.16"]
    first, second, third = servers = [Process("old-%d" % n, n, *flags) for n in (1, 2, 3)]

    def lead(server):
        wait("all servers are members", lambda: are_members(servers), 60)
        transfer = (
            "/v1/operator/raft/transfer-leader?id="
            + server.get("/v1/agent/self")["Config"]["NodeID"]
        )

        def leads():
            leader = server.get("/v1/status/leader") or ""
            return (
                (True, "")
                if leader.startswith(server.address + ":")
                else (False, server.ask("POST", transfer))
            )

        wait("%s leads" % server.name, leads)

    def freeze():
        third.process.send_signal(signal.SIGSTOP)
        time.sleep(8)

    def leave():
        first.is_killed = True
        first.ask("PUT", "/v1/agent/leave", timeout=30)
        first.process.wait(30)

    def start_as_new(server):
        server.command[-1] = "-sim-consul-version=1.22"
        server.start()

    lead(first)
    gaps = [longest_gap([first, second], freeze)]
    third.process.send_signal(signal.SIGCONT)
    lead(first)
    gaps.append(longest_gap([second, third], leave))
    start_as_new(first)
    facts = (
        "writes paused for %.1f s with a frozen follower, and for %.1f s when the leader left"
        % tuple(gaps)
    )
    if max(gaps) > 6:
        raise Failure(facts)
    print("several processes: " + facts)

    lead(second)
    second.must("PUT", "/v1/kv/polled", "x")
    path = "/v1/kv/polled?raw&index=%d" % second.get("/v1/kv/polled")[0]["ModifyIndex"]
    answers = []
    polls = [
        threading.Thread(target=lambda s=server: answers.append(s.ask("GET", path)))
        for server in (first, third)
    ]
    for poll in polls:
        poll.start()
    time.sleep(2)
    second.is_killed = True
    second.process.terminate()
    for poll in polls:
        poll.join()
    if (200, "x") not in answers:
        raise Failure(
            "blocking queries did not return unchanged at the leader's SIGTERM: %s" % answers
        )
    second.process.wait()
    start_as_new(second)
    wait("all servers are members", lambda: are_members(servers), 60)
    for server in servers:
        server.kill()
        server.process.wait()


def rollback(name, born, status):
    """A single server goes to 1.22, then to 1.16. Its key has this status then."""
    server = Process(
        name, 11, "-server", "-bootstrap-expect=1", "-sim-consul-version=" + born, joins=False
    )
    server.must("PUT", "/v1/kv/a", "x")
    for release, wanted in (("1.22", 200), ("1.16", status)):
        server.kill()
        server.process.wait()
        server.command[-1] = "-sim-consul-version=" + release
        server.start()
        wait(
            "%s answers %d with %s" % (name, wanted, release),
            lambda: (server.ask("GET", "/v1/kv/a")[0] == wanted, server.ask("GET", "/v1/kv/a")),
        )
    server.kill()
    server.process.wait()


def cluster_states():
    """What each running process shows of the simulated cluster."""
    for process in Process.all:
        if process.is_killed or process.process.poll() is not None:
            continue
        cluster = process.get("/sim/v1/cluster", port=8400) or {"now": "no answer", "agents": []}
        agents = [
            "%s %s %s" % (agent["node"], agent["process"], agent.get("raft"))
            for agent in cluster["agents"]
        ]
        yield "\n  ".join(["%s at %s" % (process.name, cluster["now"]), *agents])


def run():
    joined_by_hand()
    each_elected_itself()
    upgrade()
    rollback("born-old", "1.16", 200)
    rollback("born-new", "1.22", 404)
    servers = [Process("server-%d" % n, n, "-server", "-bootstrap-expect=3") for n in (1, 2, 3)]
    wait("all servers name the same leader", lambda: are_members(servers), 30)
    writer = Writer(servers)
    kill_each_in_turn(servers, writer)
    writer.stop()
    kill_two_at_once(servers)
    leader_ends(servers)
    cut_off_one(servers)
    wait("the traces of all servers are equal", lambda: same_trace(servers))
    check_numbers(servers, writer.acknowledged)
    client = client_agent(servers)
    restart_after_load(servers, client)
    clock_under_load(servers, client)
    jump_while_frozen(servers, client)
    count = len(writer.acknowledged)
    writer = Writer(servers, writer.acknowledged)
    wait(
        "writes before the end of all processes",
        lambda: (len(writer.acknowledged) > count + 50, writer.errors),
    )
    kill_all(servers, client, writer)
    wait("the traces of all servers are equal at the end", lambda: same_trace([*servers, client]))
    key = base64.b64encode(bytes(32)).decode()
    refused(servers, "other-key", 5, "different 'encrypt' keys", "-encrypt", key)
    refused(servers, "other-datacenter", 6, "wrong datacenter", "-datacenter", "dc2")
    replays(client)
    reset(servers)
    replays(servers[1])


# `timeout` must not leave processes behind.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("several processes: stopped from outside"))
try:
    run()
except Failure as failure:
    sys.exit(
        "several processes: %s\n%s\nLogs and data: %s"
        % (failure, "\n".join(cluster_states()), FOLDER)
    )
finally:
    for process in Process.all:
        process.process.kill()
        process.process.wait()
shutil.rmtree(FOLDER)
print("several processes: they are one cluster")
