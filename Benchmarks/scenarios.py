#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares scenarios with programs in virtual and in real time, or those without in two builds.

usage: scenarios.py BINARY [OLD_BINARY]

The runs in real time mostly sleep, so they run side by side. They take about a quarter of an hour.
"""

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile
import time

EXAMPLES = pathlib.Path(__file__).resolve().parents[1] / "Examples/chaos"
ROUNDS = 3


def run(binary, arguments, bug=""):
    """Returns the exit status and the wall time of `scenario run`."""
    # A search must not start with the failure that an earlier one has remembered.
    with tempfile.TemporaryDirectory() as folder:
        start = time.monotonic()
        result = subprocess.run(
            [binary, "scenario", "run", *arguments],
            env={**os.environ, "BUG": bug},
            cwd=folder,
            capture_output=True,
        )
        return result.returncode, time.monotonic() - start


def compare_clocks(binary):
    cases = {file.stem: ([file], "") for file in sorted(EXAMPLES.glob("*.hcl"))}
    search = [EXAMPLES / "random-faults.hcl", "-seeds", "20"]
    cases["a search with shrinking"] = (search, "leads-until-told")
    virtual = {name: run(binary, *case) for name, case in cases.items()}

    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        real = pool.map(lambda case: run(binary, [*case[0], "-real-time"], case[1]), cases.values())
        print("| | virtual | real | ratio | exit statuses |\n|---|---|---|---|---|")
        for (name, (status, fast)), (real_status, slow) in zip(virtual.items(), real):
            times = f"{fast:.1f} s | {slow:.0f} s | {fast / slow:.3f}"
            print(f"| {name} | {times} | {status}, {real_status} |", flush=True)


def cpu_time(binary, name):
    before = os.times()
    run(binary, [name])
    return sum(os.times()[2:4]) - sum(before[2:4])


def compare_builds(new, old):
    """Runs the built-in scenarios of both builds, and keeps each one's best round."""
    totals = {new: 0, old: 0}
    for line in subprocess.check_output([old, "scenario", "list"], text=True).splitlines():
        name = line.split()[0]
        rounds = [[cpu_time(binary, name) for binary in totals] for _ in range(ROUNDS)]
        for binary, times in zip(totals, zip(*rounds)):
            totals[binary] += min(times)
    print(f"CPU time: {totals[new]:.1f} s of {totals[old]:.1f} s, {totals[new] / totals[old]:.2f}")


binaries = [os.path.abspath(path) for path in sys.argv[1:]]
if len(binaries) == 1:
    compare_clocks(*binaries)
elif len(binaries) == 2:
    compare_builds(*binaries)
else:
    sys.exit(__doc__)
