#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures `alerts test` with one seed, for the recommended rules and for longer ranges.

usage: outages.py BINARY...

Prints the CPU time of each binary, and its ratio to that of the first. Needs promtool.
"""

import os
import pathlib
import subprocess
import sys
import tempfile

RULES = (pathlib.Path(__file__).resolve().parents[1] / "docs/alerts/consul-alerts.yml").read_text()
# This metric changes all the time, so no scrape of the agents can be repeated.
TIMER = """
      - alert: SlowCommits
        expr: rate(consul_raft_commitTime_sum[1h]) > 1000
"""
FILES = {
    "our rules": RULES,
    "a range of an hour": RULES.replace("[10m]", "[1h]"),
    "an hour of a timer": RULES + TIMER,
}


def cpu_time(binary, path):
    start = os.times()
    command = [binary, "alerts", "test", path, "-exporter", "-disable-hostname", "-seed=1"]
    subprocess.run(command, capture_output=True, check=True)
    return sum(os.times()[2:4]) - sum(start[2:4])


for name, text in FILES.items():
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        print(text, file=file, flush=True)
        times = [cpu_time(binary, file.name) for binary in sys.argv[1:]]
    print(f"{name}:", ", ".join(f"{time:.1f} s ({time / times[0]:.2f})" for time in times))
