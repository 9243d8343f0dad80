#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the speed of two checkouts, and prints a Markdown table. Needs Linux and wrk.

sections:
  debug    seeds per CPU second and requests per second of the debug build
  tests    the time of `swift test`, without its build
  build    the CPU time of clean debug builds, in a temporary directory
  release  the same as debug for the release build, and an agent's start and idle memory

The checkouts take turns, so other load on the machine affects both alike. The table shows medians.
"""

import argparse
import collections
import contextlib
import json
import pathlib
import re
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

# The scenarios, with the agent settings that make old and new checkouts simulate the same requests.
SCENARIOS = {
    "leader-loss": "",
    "split-brain": "",
    # With streaming, older checkouts send twice as many requests while all servers are down.
    "thundering-herd": "use_streaming_backend = false",
}
# The earlier names of scenario keys, for checkouts that don't know the current ones.
OLD_SCENARIO_KEYS = {"summary": "about", "hold_time": "holds"}
# Seeds per second are comparable only if the simulated requests differ by at most this fraction.
REQUEST_TOLERANCE = 0.1

LOADS = {
    "KV reads": "GET /v1/kv/key",
    "KV writes": "PUT /v1/kv/key",
    "health of a service with 10 instances": "GET /v1/health/service/web?passing",
    "the agent's 10 services": "GET /v1/agent/services",
}

USER_MANIFEST = """\
// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "User",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "fake-consul", path: %s)],
    targets: [
        .target(name: "User", dependencies: [.product(name: "FakeConsul", package: "fake-consul")])
    ]
)
"""

# A finished command, with its CPU time and its elapsed time in seconds.
Run = collections.namedtuple("Run", "output failed cpu elapsed")


def child_cpu_time():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run(*command, check=True):
    cpu, begin = child_cpu_time(), time.perf_counter()
    result = subprocess.run(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace"
    )
    failed = result.returncode != 0
    if failed and check:
        sys.exit(f"{result.stdout}\nfailed: {' '.join(map(str, command))}")
    return Run(result.stdout, failed, child_cpu_time() - cpu, time.perf_counter() - begin)


def take_turns(turns, measure, subjects):
    """Measures each subject once per turn, and returns a list of results for each."""
    results = [[] for _ in subjects]
    order = list(zip(subjects, results))
    for _ in range(turns):
        for subject, own in order:
            own.append(measure(subject))
        # Alternating the order cancels out a steady change in the machine's speed.
        order.reverse()
    return results


def medians(turns, measure, subjects):
    return [statistics.median(each) for each in take_turns(turns, measure, subjects)]


class Table:
    """Prints each row as soon as it is measured."""

    def __init__(self, has_consul):
        self.titles = ["", "old", "new", "new / old", "target"]
        if has_consul:
            self.titles += ["Consul", "new / Consul"]
        self.print(self.titles)
        print("|---" * len(self.titles) + "|")

    def add(self, name, values, target):
        """Adds a row with the values of the old build, the new build and, optionally, Consul."""
        old, new, *consul = values
        cells = [name, self.number(old), self.number(new), f"{new / old:.2f} ×", target]
        for value in consul:
            cells += [self.number(value), f"{new / value:.2f} ×"]
        self.print(cells + [""] * (len(self.titles) - len(cells)))

    @staticmethod
    def number(value):
        return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"

    @staticmethod
    def print(cells):
        print("| " + " | ".join(cells) + " |", flush=True)


# Scenarios


def write_scenario(text, binary, file):
    """Writes a scenario with the keys that the binary knows."""
    schema = run(binary, "scenario", "schema").output
    for key, old_key in OLD_SCENARIO_KEYS.items():
        if f'"{key}"' not in schema:
            text = re.sub(rf"\b{key}(?= *=)", old_key, text)
    file.write_text(text)


def mean_requests(command, seeds):
    outputs = [run(*command, "-seed", str(seed)).output for seed in range(1, seeds + 1)]
    return statistics.mean(int(re.search(r"(\d+) requests, ", each)[1]) for each in outputs)


def compare_seeds(options, table, build, binaries, target):
    """Runs the new checkout's scenarios with both binaries, because the built-in ones can differ."""
    for name, settings in SCENARIOS.items():
        text = (options.new / "Sources/Scenarios/Library" / f"{name}.hcl").read_text()
        timing = f"performance {{ raft_multiplier = {options.raft_multiplier} }}"
        text += f"config {{\n{timing}\n{settings}\n}}\n"
        # A seed that misses a deadline in one checkout would end the search.
        text = re.sub(r'\bwithin *= *"\d+s"', 'within = "1m"', text)
        with tempfile.TemporaryDirectory() as folder:
            commands = []
            for side, binary in zip(["old", "new"], binaries):
                file = pathlib.Path(folder, f"{side}-{name}.hcl")
                write_scenario(text, binary, file)
                commands.append([binary, "scenario", "run", file, "-shrink=false"])

            old, new = (mean_requests(command, min(options.seeds, 10)) for command in commands)
            print(f"{name}: {old:.0f} (old) and {new:.0f} (new) requests per seed", file=sys.stderr)
            note = "" if abs(new / old - 1) <= REQUEST_TOLERANCE else " (**the requests differ**)"

            rates = medians(
                options.turns,
                lambda command: options.seeds / run(*command, "-seeds", f"1..{options.seeds}").cpu,
                commands,
            )
        table.add(f"{build}: `{name}`, seeds per CPU second{note}", rates, target)


# Agents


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
        self.process.terminate()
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
            report = run("wrk", "-t1", "-c32", f"-d{seconds}", "-s", script.name, self.url + path)

        if "Non-2xx" in report.output:
            sys.exit(f"{report.output}\n{self.process.args[0]} rejected {request}")
        return float(re.search(r"Requests/sec:\s+([\d.]+)", report.output)[1])


@contextlib.contextmanager
def running_agents(binaries):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Agent(binary)) for binary in binaries]


def compare_requests(options, table, build, binaries, target):
    with running_agents(binaries + options.consul) as agents:
        for agent in agents:
            for number in range(10):
                service = {"ID": f"web-{number}", "Name": "web", "Port": 80}
                agent.put("/v1/agent/service/register", json.dumps(service))

        for name, request in LOADS.items():
            rates = medians(options.turns, lambda each: each.rate(request, options.seconds), agents)
            table.add(f"{build}: {name}, requests per second", rates, target)


def start_milliseconds(binary):
    with Agent(binary) as agent:
        return agent.start_time * 1000


# Builds


def first_build_of_library(checkout):
    """Returns the CPU seconds of a clean build of a package that depends only on FakeConsul."""
    with tempfile.TemporaryDirectory() as folder:
        sources = pathlib.Path(folder, "Sources", "User")
        sources.mkdir(parents=True)
        (sources / "User.swift").write_text("import FakeConsul\n")
        path = json.dumps(str(checkout), ensure_ascii=False)
        pathlib.Path(folder, "Package.swift").write_text(USER_MANIFEST % path)
        return swift_build(folder, "--target", "User").cpu


def first_build_of_command(checkout):
    """Returns the CPU seconds of a clean build, as in the first run of bin/fake-consul."""
    with tempfile.TemporaryDirectory() as folder:
        return swift_build(checkout, "--scratch-path", folder, "--product", "fake-consul").cpu


def swift_build(package, *arguments):
    print(f"building {package}", file=sys.stderr)
    result = run("swift", "build", "--package-path", package, *arguments)
    # SwiftPM succeeds even if the compiler was killed (findings/swift-build-status.sh).
    if re.search(r"^Build .*cancelled!", result.output, re.MULTILINE):
        sys.exit(f"the build of {package} was cancelled")
    return result


def debug_binary(options, checkout):
    if not options.skip_build:
        swift_build(checkout, "--product", "fake-consul")
    return checkout / ".build/debug/fake-consul"


def release_binary(options, checkout):
    if not options.skip_build:
        print(f"building the release of {checkout}", file=sys.stderr)
        run(checkout / "bin/build-release")
    return checkout / ".build/release/fake-consul"


# Sections


def compare_debug(options, table):
    binaries = options.debug_binaries or [debug_binary(options, each) for each in options.checkouts]
    compare_seeds(options, table, "debug", binaries, "≥ 3 ×")
    compare_requests(options, table, "debug", binaries, "≥ 3 ×")


def compare_tests(options, table):
    if not options.skip_build:
        for checkout in options.checkouts:
            swift_build(checkout, "--build-tests")

    def run_tests(checkout):
        result = run("swift", "test", "--package-path", checkout, "--skip-build", check=False)
        if result.failed:
            print(f"{result.output[-2000:]}\nthe tests of {checkout} failed", file=sys.stderr)
        return result

    results = take_turns(options.turns, run_tests, options.checkouts)
    note = " (**tests failed**)" if any(each.failed for runs in results for each in runs) else ""
    for field, name in [("cpu", "CPU seconds"), ("elapsed", "elapsed seconds")]:
        times = [statistics.median(getattr(each, field) for each in runs) for runs in results]
        table.add(f"`swift test` without its build, {name}{note}", times, "≤ 0.5 ×")


def compare_build(options, table):
    for name, measure in [("library", first_build_of_library), ("command", first_build_of_command)]:
        times = medians(options.turns, measure, options.checkouts)
        table.add(f"first build of the {name}, CPU seconds", times, "≤ 1.1 ×")


def compare_release(options, table):
    binaries = options.release_binaries or [
        release_binary(options, each) for each in options.checkouts
    ]
    compare_seeds(options, table, "release", binaries, "≥ 1 ×")
    compare_requests(options, table, "release", binaries, "≥ 1 ×")

    with running_agents(binaries + options.consul) as agents:
        time.sleep(10)
        sizes = [agent.mebibytes() for agent in agents]
    table.add("release: memory of an idle agent, MiB", sizes, "≤ 1 ×")

    # Starts are short and noisy, so they get more turns.
    times = medians(5 * options.turns, start_milliseconds, binaries + options.consul)
    table.add("release: start until the first accepted write, ms", times, "≤ 1 ×")


SECTIONS = {
    "debug": compare_debug,
    "tests": compare_tests,
    "build": compare_build,
    "release": compare_release,
}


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
    parser.add_argument("old", type=existing_path, help="the checkout to compare with")
    parser.add_argument("new", type=existing_path, help="the checkout to measure")
    parser.add_argument(
        "--only", action="append", choices=SECTIONS, help="a section to measure; can be repeated"
    )
    for flag, default, meaning in [
        ("--turns", 3, "measurements of each checkout"),
        ("--seeds", 100, "seeds per measurement"),
        ("--seconds", 3, "duration of each HTTP load"),
        ("--raft-multiplier", 5, "raft_multiplier of the scenarios"),
    ]:
        parser.add_argument(
            flag,
            type=positive,
            default=default,
            metavar="N",
            help=f"{meaning} (default: {default})",
        )
    parser.add_argument(
        "--consul",
        type=existing_path,
        nargs=1,
        default=[],
        metavar="BINARY",
        help="also measure a real Consul",
    )
    parser.add_argument(
        "--skip-build", action="store_true", help="use the binaries and tests in each .build folder"
    )
    for build in ["debug", "release"]:
        parser.add_argument(
            f"--{build}-binaries",
            type=existing_path,
            nargs=2,
            metavar=("OLD", "NEW"),
            help=f"use these {build} builds instead of building the checkouts",
        )

    options = parser.parse_args()
    options.checkouts = [options.old, options.new]
    return options


def main():
    options = parse_options()
    table = Table(has_consul=bool(options.consul))
    for section in options.only or SECTIONS:
        SECTIONS[section](options, table)


if __name__ == "__main__":
    main()
