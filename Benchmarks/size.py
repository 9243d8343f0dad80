# SPDX-License-Identifier: MIT
"""Measures the cost of large clusters and of scenarios, compared with an older build. Linux only.

usage: size.py OLD NEW [MINUTES]

Measures CPU time, which depends less on other programs than wall-clock time. The builds run
alternately, and the result is the median of each. The older build only runs the sizes that it can
simulate. MINUTES is the duration of the load before a restart, 5 by default (see restart.py).
"""

import collections
import glob
import http.client
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time

import restart

OLD, NEW = sys.argv[1:3]
# The CPU time of startup in seconds, the private memory after it in KB, and the CPU time per
# request in µs.
Agent = collections.namedtuple("Agent", "start memory request")
# CPU time, wall-clock time and virtual time in seconds, and peak memory in MB.
Play = collections.namedtuple("Play", "seconds real virtual memory")


def seconds(process):
    return (
        sum(
            int(open(thread).read().split()[0])
            for thread in glob.glob("/proc/%d/task/*/schedstat" % process.pid)
        )
        / 1e9
    )


def registration(number):
    return (
        "PUT",
        "/v1/agent/service/register",
        json.dumps({"Name": "web", "ID": "web-%d" % (number % 50)}),
    )


def write_or_read(number):
    return ("GET", "/v1/kv/key") if number % 2 else ("PUT", "/v1/kv/key", "value %d" % number)


def agent(binary, servers, clients, request=None, requests=0):
    """Starts a cluster, and sends requests to its first agent."""
    with tempfile.TemporaryDirectory() as folder:
        ready = os.path.join(folder, "ready.json")
        process = subprocess.Popen(
            [
                binary,
                "agent",
                "-dev",
                "-http-port",
                "0",
                "-dns-port",
                "-1",
                "-sim-servers",
                str(servers),
                "-sim-seed",
                "1",
                "-sim-clients",
                str(clients),
                "-sim-ready-file",
                ready,
            ],
            stdout=subprocess.DEVNULL,
        )
        while not os.path.exists(ready):
            if process.poll() is not None:
                raise SystemExit("%s did not start with %d clients" % (binary, clients))
            time.sleep(0.01)

        start = seconds(process)
        memory = int(
            re.search(r"RssAnon:\s+(\d+)", open("/proc/%d/status" % process.pid).read())[1]
        )
        connection = http.client.HTTPConnection(json.load(open(ready))["agents"][0]["http"][0])
        for number in range(requests):
            connection.request(*request(number))
            connection.getresponse().read()

        used = seconds(process) - start
        process.kill()
        process.wait()
        return Agent(start, memory, used / max(1, requests) * 1e6)


def play(binary, *arguments):
    begin = time.monotonic()
    process = subprocess.Popen(
        [binary, "scenario", "run", *arguments],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
    )
    output = process.stdout.read()
    _, status, usage = os.wait4(process.pid, 0)
    # A scenario that misses an expectation at this size can still be timed.
    if os.waitstatus_to_exitcode(status) not in (0, 2, 3):
        raise SystemExit("%s failed with %s" % (binary, " ".join(arguments)))

    # The table of `-vary` has no virtual time.
    virtual = sum(map(float, re.findall(r"([\d.]+)s (?:simulated|of virtual time)", output)[:1]))
    return Play(
        usage.ru_utime + usage.ru_stime, time.monotonic() - begin, virtual, usage.ru_maxrss / 1024
    )


def interleaved(turns, measure, *cases):
    """Measures each case several times, and returns the medians for each."""
    rounds = [[measure(*case) for case in cases] for _ in range(turns)]
    return [type(results[0])(*map(statistics.median, zip(*results))) for results in zip(*rounds)]


def row(what, old, new, unit, wanted):
    shown = [
        ("{:,.0f} {}" if value >= 100 else "{:.3g} {}").format(value, unit).strip()
        for value in (old, new)
    ]
    print("| %s | %s | %s | %.3g × | %s |" % (what, *shown, new / old, wanted), flush=True)


def both(turns, measure, *arguments):
    return interleaved(turns, measure, (OLD, *arguments), (NEW, *arguments))


print("| | before | now | ratio | target |\n|---|---|---|---|---|")
row(
    "start of 3 servers and 800 clients",
    *[each.start for each in both(3, agent, 3, 800)],
    "s",
    "≤ 0.025",
)

sizes = zip(both(1, agent, 3, 990), both(1, agent, 3, 0))
row(
    "memory of each idle agent, at 1,000",
    *[(many.memory - few.memory) / 990 for many, few in sizes],
    "KB",
    "≤ 0.33",
)
for name in ("leader-loss", "split-brain", "thundering-herd"):
    row(
        "seeds per second of `%s`" % name,
        *[100 / each.seconds for each in both(5, play, name, "-seeds", "1..100")],
        "",
        "≥ 1.5",
    )

single = both(25, agent, 1, 0, write_or_read, 2_000)
row("a single agent's start", *[each.start * 1e3 for each in single], "ms", "≤ 1")
row("a single agent's own memory", *[each.memory for each in single], "KB", "≤ 1")
row(
    "a single agent's KV writes and reads per second",
    *[1e6 / each.request for each in single],
    "",
    "≥ 1",
)

print(
    "\nThe new build alone:\n\n| | baseline | 10,000 agents | ratio | target |\n|---|---|---|---|---|"
)

ten, thousand, most = interleaved(
    3, agent, *[(NEW, 3, clients, registration, 2_000) for clients in (7, 997, 9_997)]
)
row("start, vs. 1,000 agents", thousand.start, most.start, "s", "≤ 12")
row("a registration, vs. 10 agents", ten.request, most.request, "µs", "≤ 1.2")
with tempfile.NamedTemporaryFile("w", suffix=".hcl") as file:
    scenario = open(
        os.path.join(
            os.path.dirname(os.path.abspath(__file__)),
            "../Sources/Scenarios/Library/leader-loss.hcl",
        )
    ).read()
    file.write(re.sub(r"\b(clients|watchers) *= *\d+", r"\1 = 10000", scenario))
    file.flush()
    loss = play(NEW, file.name)

row(
    "`leader-loss` with 10,000 watchers, vs. its virtual time",
    loss.virtual,
    loss.real,
    "s",
    "< 1",
)
row("its memory, vs. 2 GB", 2_000, loss.memory, "MB", "< 1")
for name, load in (("mass-registration", "registrars"), ("large-cluster", "watchers")):
    few, many = [
        play(NEW, name, "-vary", "clients=%d" % size, "-vary", "%s=%d" % (load, size))
        for size in (2_500, 10_000)
    ]
    row(
        "`%s` with as many %s, vs. 2,500 agents" % (name, load),
        few.seconds,
        many.seconds,
        "s",
        "about 4",
    )
    row("its memory", few.memory, many.memory, "MB", "about 4")

print(
    "\nA process for each agent:\n\n| | baseline | after the load | ratio | target |\n|---|---|---|---|---|"
)

new, old, requests, memory = restart.measure(NEW, float(sys.argv[3]) if len(sys.argv) > 3 else 5)
row(
    "restart of a client agent after {:,} requests, vs. a new cluster".format(requests),
    new,
    old,
    "s",
    "≤ 2",
)
row("peak memory of a server, vs. after half of them", *memory, "MB", "about 1")
