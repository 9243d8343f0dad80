#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures `alerts test` with its default seeds, for rule files and for a real Prometheus.

usage: outages.py BINARY...

Prints the CPU time of each binary, and its ratio to that of the first.
Needs Debian's packages prometheus and prometheus-alertmanager.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
RULES = (ROOT / "docs/alerts/consul-alerts.yml").read_text()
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


def cpu_time(binary, arguments):
    start = os.times()
    result = subprocess.run([binary, "alerts", "test", *arguments], text=True, capture_output=True)
    assert result.returncode in (0, 2), result.stderr
    return sum(os.times()[2:4]) - sum(start[2:4])


def compare(name, *arguments):
    times = [cpu_time(binary, arguments) for binary in sys.argv[1:]]
    print(
        f"{name}:", ", ".join(f"{time:.1f} s ({time / times[0]:.2f})" for time in times), flush=True
    )


with tempfile.TemporaryDirectory() as temporary:
    folder = pathlib.Path(temporary)
    for name, text in FILES.items():
        (folder / "rules.yml").write_text(text)
        compare(name, folder / "rules.yml", "-exporter", "-disable-hostname")

    (folder / "rules.yml").write_text(RULES)
    for file in ["prometheus.yml", "pipeline/alertmanager.yml", "pipeline/monitor.hcl"]:
        shutil.copy(ROOT / "Examples/alerts" / file, folder)
    compare("our rules in Prometheus, with Alertmanager", folder / "monitor.hcl")
