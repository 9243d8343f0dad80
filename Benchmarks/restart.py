# SPDX-License-Identifier: MIT
"""Measures the restart time of a client agent's process, in a new cluster and after long load.

usage: restart.py BINARY [MINUTES]

Three servers and a client agent each have their own process. Four clients read and write as fast as
they can, for 5 minutes by default. Then the client agents of this cluster and of a new one restart
alternately. Joining takes a random time, so the result is the median of many restarts.
"""

import http.client
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time

TURNS = 31


def send(connection, method, path, body=None):
    connection.request(method, path, body)
    response = connection.getresponse()
    response.read()
    return response.status


class Cluster:
    """The processes 1 to 3 are servers, and 4 is the client agent."""

    def __init__(self, binary, first_host):
        self.binary = binary
        self.first_host = first_host
        self.folder = tempfile.TemporaryDirectory()
        self.processes = {number: self.start(number) for number in (1, 2, 3, 4)}
        self.requests = dict.fromkeys(self.processes, 0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()
            process.wait()
        self.folder.cleanup()

    def address(self, number):
        return "127.%d.%d.%d" % (
            os.getpid() >> 8 & 127 | 128,
            os.getpid() & 255,
            self.first_host + number,
        )

    def start(self, number):
        address = self.address(number)
        role = ["-server", "-bootstrap-expect=3"] if number < 4 else []
        return subprocess.Popen(
            [
                self.binary,
                "agent",
                "-node=n%d" % number,
                "-bind",
                address,
                "-client",
                address,
                "-sim-addr",
                address + ":8400",
                "-data-dir=%s/%d" % (self.folder.name, number),
                "-retry-join",
                self.address(1),
                *role,
            ],
            stdout=subprocess.DEVNULL,
        )

    def wait_until_ready(self):
        """Waits until the client agent has read a key from the servers."""
        end = time.monotonic() + 120
        while time.monotonic() < end:
            try:
                if send(
                    http.client.HTTPConnection(self.address(4), 8500, timeout=120),
                    "GET",
                    "/v1/kv/0",
                ) in (200, 404):
                    return
            except (OSError, http.client.HTTPException):
                pass

            time.sleep(0.002)

        raise SystemExit("the client agent is not responding")

    def restart(self):
        """Returns the seconds until the client agent responds again."""
        self.processes[4].kill()
        self.processes[4].wait()
        time.sleep(1)
        begin = time.monotonic()
        self.processes[4] = self.start(4)
        self.wait_until_ready()
        return time.monotonic() - begin

    def work(self, number, end):
        connection = http.client.HTTPConnection(self.address(number), 8500)
        while time.monotonic() < end:
            count = self.requests[number] = self.requests[number] + 1
            is_write = count % 3 == 0
            send(
                connection,
                "PUT" if is_write else "GET",
                "/v1/kv/%d" % (count % 100),
                "x" if is_write else None,
            )

    def load(self, seconds):
        """Runs the load, and returns the peak memory of any server, in MB."""
        clients = [
            threading.Thread(target=self.work, args=(number, time.monotonic() + seconds))
            for number in self.processes
        ]
        for client in clients:
            client.start()

        for client in clients:
            client.join()

        return (
            int(
                open("/proc/%d/status" % self.processes[1].pid).read().split("VmHWM:")[1].split()[0]
            )
            / 1024
        )


def measure(binary, minutes):
    """Returns the restart times, the request count, and peak server memory.

    The times are in seconds, without and after the load. The memory is in MB, after each half of
    the load.
    """
    with Cluster(binary, 0) as old:
        old.wait_until_ready()

        memory = [old.load(minutes * 30), old.load(minutes * 30)]
        with Cluster(binary, 10) as new:
            new.wait_until_ready()
            turns = []
            for _ in range(TURNS):
                turns.append((new.restart(), old.restart()))
                # A restart leaves a checkpoint, which must not help the next one.
                old.load(5)

        return (*map(statistics.median, zip(*turns)), sum(old.requests.values()), memory)


if __name__ == "__main__":
    new, old, requests, memory = measure(
        sys.argv[1], float(sys.argv[2]) if len(sys.argv) > 2 else 5
    )
    print(
        "restart in a new cluster: %.3f s; after %d requests: %.3f s, %.1f ×"
        % (new, requests, old, old / new)
    )
    print("peak memory of a server: %d MB after half of them, %d MB after all" % tuple(memory))
