# SPDX-License-Identifier: MIT
"""Checks that every build can replay the recording of another, even after `kill -9`.

usage: recorded_run.py BINARY...

Real clients write, wait and hold locks while a cluster loses its leader. Then the process is
killed, and every binary replays the recording. Exits with status 1 if a replay differs.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster


def send(address, method, target, body=None, timeout=10):
    """Returns the response body, or nothing if the request fails."""
    request = urllib.request.Request("http://%s%s" % (address, target), data=body, method=method)
    try:
        with urllib.request.urlopen(request, timeout=timeout) as response:
            return response.read()
    except OSError:
        return b""


def write(address, until):
    while time.monotonic() < until:
        send(address, "PUT", "/v1/kv/count", b"%d" % time.monotonic_ns())


def watch(address, until):
    index = 0
    while time.monotonic() < until:
        send(address, "GET", "/v1/kv/count?wait=1s&index=%d" % index, timeout=0.5)
        index += 1


def lock(address, until):
    while time.monotonic() < until:
        session = json.loads(
            send(address, "PUT", "/v1/session/create", b'{"TTL":"10s"}') or b"{}"
        ).get("ID")
        send(address, "PUT", "/v1/kv/lock?acquire=%s" % session, b"mine")
        send(address, "PUT", "/v1/session/destroy/%s" % session)


def record(binary, path):
    with Cluster(binary, "-sim-record", path) as cluster:
        until = time.monotonic() + 6
        clients = [
            threading.Thread(target=client, args=(address, until))
            for address in cluster.agents.values()
            for client in (write, watch, lock)
        ]
        for client in clients:
            client.start()

        time.sleep(1)
        cluster.sim("crash", "leader", "-for", "2s")
        time.sleep(3)
        cluster.process.kill()
        for client in clients:
            client.join()


with tempfile.TemporaryDirectory() as folder:
    for recorder in sys.argv[1:]:
        file = os.path.join(folder, "run.simrec")
        record(recorder, file)

        size = os.path.getsize(file)
        for binary in sys.argv[1:]:
            begin = time.monotonic()
            done = subprocess.run([binary, "replay", file], capture_output=True, text=True)
            # Status 3 means that the replay matches, but that the killed process wrote no end.
            if done.returncode != 3 or "the recording has no end" not in done.stdout:
                sys.exit(
                    "recorded run: %s recorded, %s replays:\n%s%s"
                    % (recorder, binary, done.stdout, done.stderr)
                )

            summaries = [line for line in done.stdout.splitlines() if " requests and " in line]
            print(
                "recorded run: %s; %d KB, replayed in %.1f s"
                % (summaries[0], size >> 10, time.monotonic() - begin)
            )
