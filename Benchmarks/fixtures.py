#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the CPU time of 200 pytest tests with `consul_agent` in two clones, each with its own plugin and binary.

usage: fixtures.py CLONE BINARY OLD_CLONE OLD_BINARY

Needs pytest, without an installed fake-consul plugin. Each figure is the median of several rounds,
and includes pytest and the simulation.
"""

import os
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile

ROUNDS = 11
TESTS = """
import urllib.request
import pytest

@pytest.mark.parametrize("number", range(200))
def test_reads_a_key(consul_agent, number):
    consul_agent.kv["color"] = "blue"
    assert urllib.request.urlopen(consul_agent.url + "/v1/kv/color?raw").read() == b"blue"
"""


def cpu_time():
    """Counts the processes that have ended. pytest waits for the simulation, so that is included."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(folder, clone, binary):
    variables = {
        "PYTHONPATH": os.path.abspath(f"{clone}/Integrations/python/src"),
        "FAKE_CONSUL_BINARY": os.path.abspath(binary),
    }
    command = [sys.executable, "-m", "pytest", "-p", "fake_consul.pytest_plugin"]
    start = cpu_time()
    subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, check=True)
    return cpu_time() - start


if len(sys.argv) != 5:
    sys.exit(__doc__)

with tempfile.TemporaryDirectory() as folder:
    pathlib.Path(folder, "test_keys.py").write_text(TESTS)
    rounds = [
        (measure(folder, *sys.argv[1:3]), measure(folder, *sys.argv[3:5])) for _ in range(ROUNDS)
    ]

new, old = map(statistics.median, zip(*rounds))
# The two runs of a round have met the same load, so their ratio varies less than their times.
ratios = sorted(first / second for first, second in rounds)
print(f"200 tests: {new:.2f} s of CPU time, against {old:.2f} s")
print(f"Ratio: {statistics.median(ratios):.2f}, from {ratios[0]:.2f} to {ratios[-1]:.2f}")
