#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the time of 200 pytest tests with `consul_agent` in two clones, each with its own plugin and binary.

usage: fixtures.py CLONE BINARY OLD_CLONE OLD_BINARY

Needs pytest, without an installed fake-consul plugin. Each figure is the best of several rounds.
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import time

ROUNDS = 5
TESTS = """
import urllib.request
import pytest

@pytest.mark.parametrize("number", range(200))
def test_reads_a_key(consul_agent, number):
    consul_agent.kv["color"] = "blue"
    assert urllib.request.urlopen(consul_agent.url + "/v1/kv/color?raw").read() == b"blue"
"""


def measure(folder, clone, binary):
    variables = {
        "PYTHONPATH": os.path.abspath(f"{clone}/Integrations/python/src"),
        "FAKE_CONSUL_BINARY": os.path.abspath(binary),
    }
    command = [sys.executable, "-m", "pytest", "-p", "fake_consul.pytest_plugin"]
    start = time.monotonic()
    subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, check=True)
    return time.monotonic() - start


if len(sys.argv) != 5:
    sys.exit(__doc__)

with tempfile.TemporaryDirectory() as folder:
    pathlib.Path(folder, "test_keys.py").write_text(TESTS)
    rounds = [
        (measure(folder, *sys.argv[1:3]), measure(folder, *sys.argv[3:5])) for _ in range(ROUNDS)
    ]

new, old = map(min, zip(*rounds))
print(f"200 tests: {new:.2f} s of {old:.2f} s, {new / old:.2f}")
