# SPDX-License-Identifier: MIT
"""Checks that several processes form one cluster, and that it survives `kill -9`.

usage: multi_process.py BINARY [ROUNDS]

Each process has its own address in 127.0.0.0/8. Exits with status 1 at the first difference from a
Consul cluster. In that case the data directories and logs are kept, and the message says where.
"""

import base64
import calendar
import concurrent.futures
import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import PROCESS_TIMEOUT

BINARY = os.path.abspath(sys.argv[1])
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 10
FOLDER = tempfile.mkdtemp(prefix="several-processes-")
# Concurrent runs get different addresses.
NETWORK = "127.%d.%d." % (os.getpid() >> 8 & 127 | 128, os.getpid() & 255)


class Failure(Exception):
    pass


class Process:
    """An agent in its own process."""

    all = []

    def __init__(self, name, number, *flags, joins=True):
        self.name = name
        self.address = NETWORK + str(number)
        self.log = os.path.join(FOLDER, name + ".log")
        self.recording = os.path.join(FOLDER, name + ".simrec")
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
        """Kills the process with `kill -9`."""
        self.check()
        self.is_killed = True
        self.process.kill()

    def check(self):
        """Fails if the process has exited unexpectedly."""
        if not self.is_killed and self.process.poll() is not None:
            with open(self.log) as log:
                last = log.read().strip().splitlines()[-1:]
            raise Failure(
                "%s ended by itself with status %s: %s" % (self.name, self.process.returncode, last)
            )

    def request(self, method, path, body=None, port=8500, timeout=10):
        """Returns the response's status and body, or None and the reason if the request fails."""
        connection = http.client.HTTPConnection(self.address, port, timeout=timeout)
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return None, repr(error)
        finally:
            connection.close()

    def get(self, path, port=8500):
        """Returns the parsed response body, or None if the request fails."""
        status, text = self.request("GET", path, port=port)
        return json.loads(text) if status == 200 else None

    def request_until_ok(self, method, path, body=None):
        """Retries a request until the agent accepts it."""

        def attempt():
            response = self.request(method, path, body)
            return response[0] == 200, response

        wait("%s accepts %s %s" % (self.name, method, path), attempt)

    def members(self):
        """Returns the names of the members that are alive in this agent's view."""
        return sorted(
            member["Name"]
            for member in self.get("/v1/agent/members") or []
            if member["Status"] == 1
        )


class Writer(threading.Thread):
    """A client that continuously writes numbered keys, each to a random running server."""

    def __init__(self, servers, acknowledged=()):
        super().__init__(daemon=True)
        self.servers = servers
        self.is_stopped = False
        self.acknowledged = list(acknowledged)
        self.errors = {}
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
        status, text = server.request("PUT", "/v1/kv/numbers/%d" % number, "value %d" % number)
        if (status, text.strip()) == (200, "true"):
            self.acknowledged.append(number)
            self.last_begin = begin
        else:
            self.errors[text.strip()] = self.errors.get(text.strip(), 0) + 1

    def stop(self):
        self.is_stopped = True
        self.join()


def wait(what, condition, seconds=20):
    """Waits until the condition is true, and returns the elapsed time."""
    begin = time.monotonic()
    while True:
        result, details = condition()
        if result:
            return time.monotonic() - begin
        for process in Process.all:
            process.check()
        if time.monotonic() - begin > seconds:
            raise Failure("not within %ds: %s. Instead: %s" % (seconds, what, details))
        time.sleep(0.05)


def check_warning(process):
    def count():
        with open(process.log) as log:
            return log.read().count("are experimental")

    wait("%s warns once that this is experimental" % process.name, lambda: (count() == 1, count()))


def same_leader(servers):
    leaders = [server.get("/v1/status/leader") for server in servers]
    return bool(leaders[0]) and len(set(leaders)) == 1, leaders


def are_members(servers):
    """Returns whether all servers see each other as alive and agree on the leader."""
    names = sorted(server.name for server in servers)
    views = [[name for name in server.members() if name in names] for server in servers]
    is_same, leaders = same_leader(servers)
    # After a long absence, Autopilot waits ten seconds before it makes a server a voter again.
    group = (servers[0].get("/v1/operator/raft/configuration") or {}).get("Servers", [])
    voters = sorted(server["Node"] for server in group if server["Voter"])
    return is_same and voters == names and all(view == names for view in views), (
        views,
        leaders,
        voters,
    )


def same_trace(servers):
    traces = [server.get("/sim/v1/trace?lines=1", port=8400) for server in servers]
    hashes = [trace and (trace["recorded"], trace["hash"]) for trace in traces]
    return None not in hashes and len(set(hashes)) == 1, hashes


def check_numbers(servers, acknowledged):
    """Checks that every server has every acknowledged write."""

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
        details = lost(server, "consistent")
        if details:
            raise Failure("%s does not have all acknowledged writes: %s" % (server.name, details))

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
        "multi-process: %d rounds, %d writes; %s"
        % (
            ROUNDS,
            len(writer.acknowledged),
            ", ".join("%s after at most %.1fs" % pair for pair in slowest.items()),
        )
    )


def kill_two_at_once(servers):
    """A majority of the processes lose their log. The survivor has it, leader or not."""
    slowest = 0
    for survivor in servers:
        victims = [server for server in servers if server is not survivor]
        for victim in victims:
            victim.kill()

        for victim in victims:
            victim.process.wait()
            victim.start()

        def write():
            response = survivor.request("PUT", "/v1/kv/survivor", survivor.name)
            return response[0] == 200, response

        slowest = max(
            slowest, wait("%s accepts a write after the end of the others" % survivor.name, write)
        )
        wait("all others are back beside %s" % survivor.name, lambda: are_members(servers), 60)

    print("multi-process: two of three killed; writes again after at most %.1fs" % slowest)


def kill_leader(servers):
    """After the leader's process dies, no agent acknowledges a write until there is a new one."""
    delays = []
    for _ in range(ROUNDS // 2):
        leader = servers[0].get("/v1/status/leader").split(":")[0]
        victim = next(server for server in servers if server.address == leader)
        others = [server for server in servers if server is not victim]
        responses = []
        killed = []

        def write(server):
            while not killed or time.monotonic() < killed[0] + 1:
                begin = time.monotonic()
                response = server.request("PUT", "/v1/kv/leader", "x")
                responses.append((begin, time.monotonic(), response[0] == 200))

        writers = [threading.Thread(target=write, args=(server,)) for server in others * 3]
        for writer in writers:
            writer.start()

        time.sleep(random.uniform(0.2, 0.4))
        victim.kill()
        victim.process.wait()
        killed.append(time.monotonic())
        for writer in writers:
            writer.join()

        later = sorted(response[1:] for response in responses if response[0] > killed[0])
        if later[0][1]:
            raise Failure(
                "a write was acknowledged %.3f s after the end of the leader"
                % (later[0][0] - killed[0])
            )

        delays.append(later[0][0] - killed[0])
        victim.start()
        wait("the former leader is a member again", lambda: are_members(servers), 60)

    print(
        "multi-process: the leader was killed; first errors after %.3f to %.3fs"
        % (min(delays), max(delays))
    )


def isolate_one(servers):
    """An isolated process runs standalone, rejoins, and has the others' data after a restart."""
    alone = servers[0]
    others = servers[1:]
    alone.request_until_ok("PUT", "/v1/kv/cut/before", "x")

    def times():
        with open(alone.log) as log:
            return log.read().count("Lost contact")

    before = times()
    for other in others:
        other.process.send_signal(signal.SIGSTOP)
        os.waitpid(other.process.pid, os.WUNTRACED)

    def register():
        return alone.request("PUT", "/v1/agent/service/register", '{"Name": "cut"}')

    responses = [register()]
    wait(
        "%s notices that it is alone" % alone.name,
        lambda: (times() > before, "its log says nothing"),
    )
    # The process discards its copy of the cluster when it rejoins, so it must accept no change.
    responses.append(register())
    if not all(status == 500 and "No cluster leader" in text for status, text in responses):
        raise Failure("an isolated process did not reject registrations: %s" % responses)

    for other in others:
        other.process.send_signal(signal.SIGCONT)

    wait("all servers are members again", lambda: are_members(servers), 60)
    for number in range(20):
        others[0].request_until_ok("PUT", "/v1/kv/cut/%d" % number, "x")

    alone.kill()
    alone.process.wait()
    alone.start()
    wait("%s is a member after its restart" % alone.name, lambda: are_members(servers), 60)
    wait(
        "%s has all keys" % alone.name,
        lambda: (
            len(alone.get("/v1/kv/cut/?keys&stale") or []) == 21,
            alone.request("GET", "/v1/kv/cut/?keys&stale"),
        ),
    )
    print("multi-process: one was isolated")


def client_agent(servers):
    """A client agent registers a service, dies and comes back."""
    client = Process("client", 4)
    # Scripts register a service as soon as their agent responds, possibly before it has joined.
    service = json.dumps({"Name": "web", "Port": 80, "Check": {"TTL": "60s"}})
    client.request_until_ok("PUT", "/v1/agent/service/register", service)
    client.request_until_ok("PUT", "/v1/agent/check/pass/service:web")

    def web(status):
        """Returns whether all servers list the service, with this status for its node."""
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
            client.request("GET", "/v1/agent/services"),
        ),
    )
    return client


def restart_after_load(servers, client):
    """A process that starts after many requests gets a checkpoint. Blocking queries survive."""
    servers[0].request_until_ok("PUT", "/v1/kv/watched", "old")

    index = servers[0].get("/v1/kv/watched")[0]["ModifyIndex"]
    responses = []
    watcher = threading.Thread(
        target=lambda: responses.append(
            servers[1].request("GET", "/v1/kv/watched?raw&index=%d" % index, timeout=120)
        )
    )
    watcher.start()
    for _ in range(1000):
        client.request("GET", "/v1/kv/watched")

    client.kill()
    client.process.wait()
    client.start()
    client.request_until_ok("PUT", "/v1/kv/watched", "new")
    watcher.join()
    if client.get("/sim/v1/trace?lines=1", port=8400)["recorded"] > 1000:
        raise Failure(
            "the restarted process has repeated the requests, instead of loading a checkpoint"
        )

    if responses != [(200, "new")]:
        raise Failure(
            "a blocking query did not last through a restart after many requests: %s" % responses
        )

    wait(
        "the traces are equal after a restart after many requests",
        lambda: same_trace([*servers, client]),
    )


def clock_under_load(servers, client):
    """Requests don't speed up the cluster's clock, and a paused clock doesn't block them."""
    client.request_until_ok("PUT", "/v1/agent/check/register", '{"Name": "load", "TTL": "3s"}')

    begin = time.monotonic()
    client.request_until_ok("PUT", "/v1/agent/check/pass/load")
    while client.get("/v1/agent/checks")["load"]["Status"] == "passing":
        for _ in range(50):
            client.request("PUT", "/v1/kv/load", "x")

    if time.monotonic() - begin < 2.9:
        raise Failure("under load, a TTL of 3s expired after %.1fs" % (time.monotonic() - begin))

    client.request_until_ok("PUT", "/v1/agent/check/deregister/load")
    client.request("PUT", "/sim/v1/clock", '{"mode": "paused"}', port=8400)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        responses = set(
            pool.map(lambda one: one.request("PUT", "/v1/kv/load", "x"), [*servers, client] * 50)
        )

    client.request("PUT", "/sim/v1/clock", '{"mode": "running"}', port=8400)
    if responses != {(200, "true")}:
        raise Failure("writes failed while the clock was paused: %s" % responses)


def advance_while_frozen(servers, client):
    """A process that receives an advance and later events together advances only once."""

    def clock(process):
        now = process.get("/sim/v1/clock", port=8400)["now"]
        return calendar.timegm(time.strptime(now[:19], "%Y-%m-%dT%H:%M:%S")) - time.time()

    servers[0].request("DELETE", "/sim/v1/journal", port=8400)
    servers[0].request_until_ok("PUT", "/v1/kv/load", "x")
    client.process.send_signal(signal.SIGSTOP)
    servers[0].request("POST", "/sim/v1/clock/advance", '{"by": "20s"}', port=8400)
    servers[0].request_until_ok("PUT", "/v1/kv/load", "x")
    client.process.send_signal(signal.SIGCONT)
    client.request_until_ok("PUT", "/v1/kv/load", "x")
    if abs(clock(client) - clock(servers[0])) > 10:
        raise Failure(
            "the clocks differ after a jump: %s" % [clock(one) for one in (*servers, client)]
        )

    _, result = servers[0].request(
        "POST", "/sim/v1/journal/verify", '{"at_most": 1000000}', port=8400
    )
    if not json.loads(result).get("lacks_only_skipped_time"):
        raise Failure("a limit ignores the skipped time: %s" % result)


def kill_all(servers, client, writer):
    """Kills all processes at once, and starts them in a different order."""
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
    """`sim reset` on one process resets the whole cluster."""
    servers[0].request_until_ok("PUT", "/v1/kv/before", "x")

    status, text = servers[1].request("POST", "/sim/v1/reset", port=8400)
    if status != 200:
        raise Failure("the reset failed: %s" % text)

    wait("all servers are members after a reset", lambda: are_members(servers))
    for server in servers:
        if server.request("GET", "/v1/kv/before")[0] != 404:
            raise Failure("%s still has a key after a reset" % server.name)

    servers[2].request_until_ok("PUT", "/v1/kv/after", "x")
    wait("the traces of all servers are equal after a reset", lambda: same_trace(servers))


def replays(server):
    """The recording of one process contains the events of all."""
    server.kill()
    server.process.wait()
    result = subprocess.run([BINARY, "replay", server.recording], capture_output=True, text=True)
    # Status 3 means that the replay matches, but that the killed process wrote no end.
    if result.returncode != 3 or "the recording has no end" not in result.stdout:
        raise Failure("the replay failed: %s" % (result.stdout + result.stderr)[-2000:])


def joined_by_hand():
    """Two agents that were joined with `consul join` reconnect after both restart.

    An agent that has left doesn't, unless it may rejoin.
    """
    server = Process("host", 7, "-server", "-bootstrap-expect=1", joins=False)
    guest = Process("guest", 8, joins=False)

    def together():
        views = [server.members(), guest.members()]
        return views == [["guest", "host"]] * 2, views

    guest.request_until_ok("PUT", "/v1/agent/join/" + server.address)
    wait("a join by hand", together)
    check_warning(server)
    check_warning(guest)
    for process in (server, guest):
        process.kill()

    for process in (server, guest):
        process.process.wait()
        process.start()

    wait("both find each other after the end of both", together)

    guest.is_killed = True
    guest.request("PUT", "/v1/agent/leave")
    guest.process.wait(PROCESS_TIMEOUT)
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

    print("multi-process: two joined by hand")


def each_elected_itself():
    """Two self-elected servers see each other after a join, and both keep their data."""
    servers = [
        Process("own-%d" % n, n, "-server", "-bootstrap-expect=1", joins=False) for n in (9, 10)
    ]
    for server in servers:
        server.request_until_ok("PUT", "/v1/kv/" + server.name, "x")

    servers[0].request_until_ok("PUT", "/v1/agent/join/" + servers[1].address)

    def views():
        details = [(server.members(), server.get("/v1/kv/?keys")) for server in servers]
        return details == [(["own-10", "own-9"], [server.name]) for server in servers], details

    wait("both are members and keep their data", views)
    time.sleep(2)
    if not views()[0]:
        raise Failure("two servers that had elected themselves became one: %s" % (views(),))

    for server in servers:
        server.kill()

    print("multi-process: two that had elected themselves stayed apart")


def refused(servers, name, number, reason, *flags):
    """An incompatible process stays standalone, and logs why."""
    stranger = Process(name, number, *flags)
    wait("%s runs" % name, lambda: (stranger.members() == [name], stranger.members()))

    def explains():
        with open(stranger.log) as log:
            text = log.read()
        return reason in text, text[-1000:]

    wait("the log of %s says: %s" % (name, reason), explains)
    check_warning(stranger)
    time.sleep(1)
    if stranger.members() != [name]:
        raise Failure("%s did not stay alone: %s" % (name, stranger.members()))

    for server in servers:
        if name in server.members():
            raise Failure("%s has let %s join" % (server.name, name))

    stranger.kill()


def longest_gap(servers, action):
    """Returns the longest gap between two writes, until a second after the action."""
    gaps = []
    is_over = threading.Event()

    def write(server):
        last = time.monotonic()
        while not is_over.wait(0.05):
            is_written = server.request("PUT", "/v1/kv/gap", "x")[0] == 200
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
    """Upgrades servers from 1.16 to 1.22 in the ways measured in docs/reference/cluster-behaviour.md."""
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
                else (False, server.request("POST", transfer))
            )

        wait("%s leads" % server.name, leads)

    def freeze():
        third.process.send_signal(signal.SIGSTOP)
        time.sleep(8)

    def leave():
        first.is_killed = True
        first.request("PUT", "/v1/agent/leave", timeout=30)
        first.process.wait(PROCESS_TIMEOUT)

    def start_as_new(server):
        server.command[-1] = "-sim-consul-version=1.22"
        server.start()

    lead(first)

    gaps = [longest_gap([first, second], freeze)]
    third.process.send_signal(signal.SIGCONT)
    lead(first)
    gaps.append(longest_gap([second, third], leave))
    start_as_new(first)

    details = (
        "writes paused for %.1f s with a frozen follower, and for %.1f s when the leader left"
        % tuple(gaps)
    )
    if max(gaps) > 6:
        raise Failure(details)

    print("multi-process: " + details)

    lead(second)
    second.request_until_ok("PUT", "/v1/kv/polled", "x")

    path = "/v1/kv/polled?raw&index=%d" % second.get("/v1/kv/polled")[0]["ModifyIndex"]
    responses = []
    polls = [
        threading.Thread(target=lambda s=server: responses.append(s.request("GET", path)))
        for server in (first, third)
    ]
    for poll in polls:
        poll.start()

    time.sleep(2)

    second.is_killed = True
    second.process.terminate()
    for poll in polls:
        poll.join()

    if (200, "x") not in responses:
        raise Failure(
            "blocking queries did not return unchanged at the leader's SIGTERM: %s" % responses
        )

    second.process.wait()
    start_as_new(second)
    wait("all servers are members", lambda: are_members(servers), 60)
    for server in servers:
        server.kill()
        server.process.wait()


def rollback(name, born, status):
    """Upgrades a single server to 1.22, rolls back to 1.16, and checks its key's status."""
    server = Process(
        name, 11, "-server", "-bootstrap-expect=1", "-sim-consul-version=" + born, joins=False
    )
    server.request_until_ok("PUT", "/v1/kv/a", "x")
    for release, wanted in (("1.22", 200), ("1.16", status)):
        server.kill()
        server.process.wait()
        server.command[-1] = "-sim-consul-version=" + release
        server.start()
        wait(
            "%s returns %d with %s" % (name, wanted, release),
            lambda: (
                server.request("GET", "/v1/kv/a")[0] == wanted,
                server.request("GET", "/v1/kv/a"),
            ),
        )

    server.kill()
    server.process.wait()


def cluster_states():
    """Returns each running process's view of the simulated cluster."""
    for process in Process.all:
        if process.is_killed or process.process.poll() is not None:
            continue
        cluster = process.get("/sim/v1/cluster", port=8400) or {"now": "no response", "agents": []}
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
    kill_leader(servers)
    isolate_one(servers)
    wait("the traces of all servers are equal", lambda: same_trace(servers))
    check_numbers(servers, writer.acknowledged)

    client = client_agent(servers)
    restart_after_load(servers, client)
    clock_under_load(servers, client)
    advance_while_frozen(servers, client)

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
signal.signal(signal.SIGTERM, lambda *_: sys.exit("multi-process: stopped from outside"))
try:
    run()
except Failure as failure:
    sys.exit(
        "multi-process: %s\n%s\nLogs and data: %s" % (failure, "\n".join(cluster_states()), FOLDER)
    )
finally:
    for process in Process.all:
        process.process.kill()
        process.process.wait()

shutil.rmtree(FOLDER)
print("multi-process: passed")
