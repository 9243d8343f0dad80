#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the release build with a real Consul: startup time, memory and throughput.

usage: compare_with_consul.py FAKE_CONSUL CONSUL

The two run alternately. Needs wrk.
"""

import json
import os
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

LOADS = {
    "KV read": "GET /v1/kv/key",
    "KV write": "PUT /v1/kv/key",
    "health of a service with 10 instances": "GET /v1/health/service/web?passing",
    "10 services of the agent": "GET /v1/agent/services",
}


class Agent:
    """A dev agent. `seconds` is the time from its start to its first accepted write."""

    def __init__(self, binary):
        sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(5)]
        ports = [each.getsockname()[1] for each in sockets]
        for each in sockets:
            each.close()

        names = ["http", "dns", "server", "serf_lan", "serf_wan"]
        settings = {
            "ports": dict(zip(names, ports), grpc=-1, grpc_tls=-1),
            "bind_addr": "127.0.0.1",
            "disable_update_check": True,
            "log_level": "error",
        }
        self.url = f"http://127.0.0.1:{ports[0]}"
        self.file = tempfile.NamedTemporaryFile("w", suffix=".json")
        self.file.write(json.dumps(settings))
        self.file.flush()

        begin = time.perf_counter()
        self.process = subprocess.Popen(
            [binary, "agent", "-dev", "-config-file", self.file.name], stdout=subprocess.DEVNULL
        )
        while not self.put("/v1/kv/key", "a value of some length, as configuration has"):
            time.sleep(0.0005)

        self.seconds = time.perf_counter() - begin

    def put(self, path, body):
        request = urllib.request.Request(self.url + path, data=body.encode(), method="PUT")
        try:
            return urllib.request.urlopen(request, timeout=5).status == 200
        except OSError:
            return False

    def megabytes(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) / 1024

    def rate(self, request):
        """Returns the requests per second over 32 connections."""
        method, path = request.split()
        with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
            script.write(
                f'wrk.method = "{method}"\n'
                + ('wrk.body = "another value"\n' if method == "PUT" else "")
            )
            script.flush()
            report = subprocess.check_output(
                ["wrk", "-t", "1", "-c", "32", "-d", "3", "-s", script.name, self.url + path],
                text=True,
            )

        assert "Non-2xx" not in report, report
        return float(re.search(r"Requests/sec:\s+([\d.]+)", report)[1])

    def stop(self):
        self.process.terminate()
        self.process.wait()


def show(name, ours, theirs, unit, more_is_better=False):
    ratio = ours / theirs if more_is_better else theirs / ours
    print(f"| {name} | {ours:,.0f}{unit} | {theirs:,.0f}{unit} | {ratio:.1f} × |")


starts = {binary: [] for binary in sys.argv[1:3]}
for _ in range(9):
    for binary, seconds in starts.items():
        agent = Agent(binary)
        seconds.append(agent.seconds * 1000)
        agent.stop()

agents = [Agent(os.path.abspath(binary)) for binary in starts]
try:
    print("| | fake-consul | Consul | ratio |\n|---|---|---|---|")
    show(
        "from the start to the first accepted write",
        *map(statistics.median, starts.values()),
        " ms",
    )
    time.sleep(10)
    show("memory of an idle agent", *[agent.megabytes() for agent in agents], " MiB")
    for agent in agents:
        for number in range(10):
            agent.put(
                "/v1/agent/service/register",
                json.dumps({"ID": f"web-{number}", "Name": "web", "Port": 80}),
            )

    for name, request in LOADS.items():
        rates = [[agent.rate(request) for agent in agents] for _ in range(3)]
        show(
            f"{name}, requests per second",
            *map(statistics.median, zip(*rates)),
            "",
            more_is_better=True,
        )
finally:
    for agent in agents:
        agent.stop()
