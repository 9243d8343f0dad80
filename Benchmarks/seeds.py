#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the time that two builds of Examples need for the 200 seeds of the README's test. Needs Linux.

The builds take turns on the same two cores. The table shows medians.
"""

import argparse
import os
import re
import statistics
import subprocess
import sys

from compare import existing_path, positive

TEST = "onlyOneWorkerLeads"


def measure(binary):
    """Runs the test, and returns its wall time and its CPU time in seconds."""
    command = [binary, "--testing-library", "swift-testing", "--filter", TEST]
    # FAKE_CONSUL_SEED would select a single seed.
    variables = {key: value for key, value in os.environ.items() if "FAKE_CONSUL" not in key}
    before = os.times()
    result = subprocess.run(
        command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )
    after = os.times()

    if result.returncode != 0 or not re.search(rf"{TEST}\(\) passed", result.stdout):
        sys.exit(f"{result.stdout}\n{binary} did not pass {TEST}")
    start, end = (each.children_user + each.children_system for each in (before, after))
    return after.elapsed - before.elapsed, end - start


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=existing_path, help="the test binary of the earlier commit")
    parser.add_argument("new", type=existing_path, help="the test binary of the later commit")
    parser.add_argument("--turns", type=positive, default=3, help="runs of each (default: 3)")
    options = parser.parse_args()

    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    turns = [(measure(options.old), measure(options.new)) for _ in range(options.turns)]

    print("| | old | new |\n|---|---|---|")
    for column, name in enumerate(["Wall time", "CPU time"]):
        old, new = (statistics.median(run[column] for run in runs) for runs in zip(*turns))
        print(f"| {name}, s | {old:.1f} | {new:.1f} ({new / old:.2f} ×) |")


if __name__ == "__main__":
    main()
