# SPDX-License-Identifier: MIT
"""Checks that a naive deployment under load fails as many calls in real time as in virtual time.

usage: deployment.py BINARY
"""

import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster

CALLERS = 20
RATE = 10
LASTS = 40
PARALLEL = 24
# Each instance fails calls until its next check, which comes at a random time. Many instances average that out.
INSTANCES = 'instances "web" { count = 96  starts_in = "3s"  check { interval = "2s" } }'
SCENARIO = f"""
servers  = 3
duration = "{LASTS}s"
{INSTANCES}
load "shop" {{ callers = {CALLERS}  service = "web"  discovery = "dns"  rate = "{RATE}/s" }}
step {{ at = "2s"  deploy = "web"  deregister = false  parallel = {PARALLEL} }}
"""


def resolve(dns):
    """Returns the first address of `web` in Consul's DNS answer."""
    host, port = dns.split(":")
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(2)
        question = b"\3web\7service\6consul\0\0\1\0\1"
        client.sendto(b"\0\1\1\0\0\1\0\0\0\0\0\0" + question, (host, int(port)))
        answer = client.recv(4096)
    return socket.inet_ntoa(answer[12 + len(question) + 12 :][:4])


def call(dns):
    with socket.create_connection((resolve(dns), 7380), timeout=1) as client:
        client.sendall(b"GET / HTTP/1.1\r\nHost: web\r\nConnection: close\r\n\r\n")
        if not client.recv(4096).startswith(b"HTTP/1.1 200"):
            raise OSError("no response")


def real_failures(binary):
    """Runs the deployment against an agent, and returns the numbers of failed and total calls."""
    results = []

    def work(dns, begin, end):
        turn = begin
        while turn < end:
            time.sleep(max(0, turn - time.monotonic()))
            try:
                call(dns)
                results.append(True)
            except OSError:
                results.append(False)
            # Like a scenario's callers, it skips the calls that it was too slow for.
            turn = max(turn + 1 / RATE, time.monotonic())

    with Cluster(binary, "-dns-port", "0", "-hcl", f"simulation {{ {INSTANCES} }}") as cluster:
        begin = time.monotonic()
        callers = [
            threading.Thread(
                target=work, args=(cluster.dns, begin + number / RATE / CALLERS, begin + LASTS)
            )
            for number in range(CALLERS)
        ]
        for caller in callers:
            caller.start()

        time.sleep(2)
        cluster.sim("deploy", "web", "-json", "-deregister=false", "-parallel", str(PARALLEL))
        for caller in callers:
            caller.join()

    return results.count(False), len(results)


def virtual_failures(binary, folder):
    """Runs the same deployment as a scenario, and returns the median number of failed calls."""
    scenario = os.path.join(folder, "scenario.hcl")
    table = os.path.join(folder, "table.json")
    with open(scenario, "w") as file:
        file.write(SCENARIO)

    subprocess.run(
        [
            binary,
            "scenario",
            "run",
            scenario,
            "-vary",
            f"load.shop.rate={RATE}/s",
            "-seeds",
            "1..10",
            "-report",
            table,
        ],
        check=True,
    )
    with open(table) as file:
        median = json.load(file)[0]["median"]

    # The callers go on for ten seconds after the scenario's duration.
    calls = CALLERS * RATE * (LASTS + 10)
    return median["shop failed"] * calls / 100


binary = os.path.abspath(sys.argv[1])

# A call that waits too long for the CPU fails, or is skipped. The callers and the agent need little
# CPU time, so they take priority over other programs, if the user may do that.
priority = os.getpriority(os.PRIO_PROCESS, 0)
with contextlib.suppress(PermissionError):
    os.nice(-10)
failed, calls = real_failures(binary)
os.setpriority(os.PRIO_PROCESS, 0, priority)
print(f"real time: {failed} of {calls} calls failed", flush=True)
with tempfile.TemporaryDirectory() as folder:
    virtual = virtual_failures(binary, folder)

print(f"virtual time: {virtual:.0f}")
assert min(failed, virtual) >= 100, "too few calls failed to compare them"

# On a busy machine, the callers skip some calls.
real = failed * CALLERS * RATE * LASTS / calls
assert 2 / 3 <= real / virtual <= 3 / 2, "the numbers differ by more than a third"
