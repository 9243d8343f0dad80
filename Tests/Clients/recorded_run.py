# SPDX-License-Identifier: MIT
"""What one build records, another replays, also after `kill -9`.

usage: recorded_run.py BINARY...

Real clients write, wait and hold locks while a cluster loses its leader. Then the process is killed, and every binary
replays the recording. Ends with status 1 where the replay differs.
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

from simulated_cluster import Cluster


def ask(address, method, target, body=None, timeout=10):
    """The body of an answer; nothing where there is none."""
    request = urllib.request.Request("http://%s%s" % (address, target), data=body, method=method)
    try:
        with urllib.request.urlopen(request, timeout=timeout) as answer:
            return answer.read()
    except OSError:
        return b""


def write(address, until):
    while time.monotonic() < until:
        ask(address, "PUT", "/v1/kv/count", b"%d" % time.monotonic_ns())


def watch(address, until):
    index = 0
    while time.monotonic() < until:
        ask(address, "GET", "/v1/kv/count?wait=1s&index=%d" % index, timeout=0.5)
        index += 1


def lock(address, until):
    while time.monotonic() < until:
        session = json.loads(
            ask(address, "PUT", "/v1/session/create", b'{"TTL":"10s"}') or b"{}"
        ).get("ID")
        ask(address, "PUT", "/v1/kv/lock?acquire=%s" % session, b"mine")
        ask(address, "PUT", "/v1/session/destroy/%s" % session)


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
            if done.returncode != 0 or "Replay matches the recording" not in done.stdout:
                sys.exit(
                    "recorded run: %s recorded, %s replays:\n%s%s"
                    % (recorder, binary, done.stdout, done.stderr)
                )
            told = [line for line in done.stdout.splitlines() if " requests and " in line]
            print(
                "recorded run: %s; %d KB, replayed in %.1f s"
                % (told[0], size >> 10, time.monotonic() - begin)
            )
