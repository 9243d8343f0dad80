#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares fake-consul with a real Consul, and prints the table of README.md. Needs Linux and wrk.

The agents are measured alternately, so other load on the machine affects them alike. The table shows medians.
"""

import argparse
import contextlib
import json
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

LOADS = {
    "KV reads": "GET /v1/kv/key",
    "KV writes": "PUT /v1/kv/key",
    "Health of a service with 10 instances": "GET /v1/health/service/web?passing",
    "The agent's 10 services": "GET /v1/agent/services",
}


def medians(rounds, measure, subjects):
    """Measures each subject once per round, and returns the median of each."""
    results = [[] for _ in subjects]
    order = list(zip(subjects, results))
    for _ in range(rounds):
        for subject, own in order:
            own.append(measure(subject))
        # Alternating the order cancels out a steady change in the machine's speed.
        order.reverse()
    return [statistics.median(each) for each in results]


def print_row(name, values):
    """Prints Consul's value, and each of the other values with its ratio to Consul's."""
    consul, *ours = values
    cells = [name, f"{consul:,.0f}"] + [f"{each:,.0f} ({each / consul:.2f} ×)" for each in ours]
    print("| " + " | ".join(cells) + " |", flush=True)


class Agent:
    """A running dev agent. `start_time` is the seconds until its first accepted write."""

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
        while not self.accepts_write():
            if self.process.poll() is not None:
                sys.exit(f"{binary} did not start")
            time.sleep(0.0005)

        self.start_time = time.perf_counter() - begin

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.file.close()

    def put(self, path, body):
        request = urllib.request.Request(self.url + path, data=body.encode(), method="PUT")
        urllib.request.urlopen(request, timeout=5).close()

    def accepts_write(self):
        try:
            self.put("/v1/kv/key", "a value of some length, as configuration has")
        except OSError:
            return False
        return True

    def mebibytes(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) / 1024

    def rate(self, request, seconds):
        """Returns the requests per second over 32 connections."""
        method, path = request.split()
        with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
            script.write(f'wrk.method = "{method}"\n')
            if method == "PUT":
                script.write('wrk.body = "another value"\n')
            script.flush()
            command = ["wrk", "-t1", "-c32", f"-d{seconds}", "-s", script.name, self.url + path]
            report = subprocess.check_output(command, text=True)

        if "Non-2xx" in report or "Socket errors" in report:
            sys.exit(f"{report}\n{self.process.args[0]} failed to serve {request}")
        return float(re.search(r"Requests/sec:\s+([\d.]+)", report)[1])


def start_milliseconds(binary):
    with Agent(binary) as agent:
        return agent.start_time * 1000


def existing_path(text):
    path = pathlib.Path(text).absolute()
    if not path.exists():
        raise argparse.ArgumentTypeError(f"{text} does not exist")
    return path


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse_options():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("debug", type=existing_path, help="a debug build of fake-consul")
    parser.add_argument("release", type=existing_path, help="a release build of fake-consul")
    parser.add_argument("consul", type=existing_path, help="a real Consul")
    parser.add_argument(
        "--rounds", type=positive, default=5, help="measurements per value (default: 5)"
    )
    parser.add_argument(
        "--seconds", type=positive, default=2, help="duration of each load (default: 2)"
    )
    return parser.parse_args()


def main():
    options = parse_options()
    binaries = [options.consul, options.debug, options.release]
    version = subprocess.check_output([options.consul, "version"], text=True).splitlines()[0]
    print(f"| | {version} | debug build | release build |\n|---|---|---|---|")

    with contextlib.ExitStack() as stack:
        agents = [stack.enter_context(Agent(binary)) for binary in binaries]
        # Consul goes on starting its background tasks after its first write.
        time.sleep(10)
        sizes = [agent.mebibytes() for agent in agents]

        for agent in agents:
            for number in range(10):
                service = {"ID": f"web-{number}", "Name": "web", "Port": 80}
                agent.put("/v1/agent/service/register", json.dumps(service))

        for name, request in LOADS.items():
            rates = medians(
                options.rounds, lambda each: each.rate(request, options.seconds), agents
            )
            print_row(f"{name}, requests per second", rates)

    print_row("Memory of an idle agent, MiB", sizes)
    # Starts are short and noisy, so they get more rounds.
    times = medians(3 * options.rounds, start_milliseconds, binaries)
    print_row("Start until the first accepted write, ms", times)


if __name__ == "__main__":
    main()
