#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures what the machines of programs cost: the CPU time of the chaos examples, and the start of 20 machines.

usage: machines.py BINARY OLD_BINARY

Each figure is the best of several rounds. Examples that the old build can't run are left out.
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import time

EXAMPLES = pathlib.Path(__file__).resolve().parents[1] / "Examples/chaos"
TWENTY_MACHINES = 'duration = "1s"\nprogram "app" { command = "sleep 999"  replicas = 20 }\n'
ROUNDS = 5


def measure(binary, path):
    """Returns the CPU time and the wall time of a run, or None unless it passes."""
    before, start = os.times(), time.monotonic()
    result = subprocess.run([binary, "scenario", "run", path], capture_output=True, check=False)
    times = sum(os.times()[2:4]) - sum(before[2:4]), time.monotonic() - start
    return times if result.returncode == 0 else None


def best(binaries, path, figure):
    """Returns one figure of `measure` for each binary, or None if one of them doesn't pass."""
    rounds = [[measure(binary, path) for binary in binaries] for _ in range(ROUNDS)]
    if any(None in results for results in rounds):
        return None
    return [min(times[figure] for times in results) for results in zip(*rounds)]


if len(sys.argv) != 3:
    sys.exit(__doc__)

examples = [best(sys.argv[1:], path, 0) for path in sorted(EXAMPLES.glob("*.hcl"))]
examples = [times for times in examples if times]
new, old = map(sum, zip(*examples))
print(f"CPU time of {len(examples)} examples: {new:.1f} s of {old:.1f} s, {new / old:.2f}")

with tempfile.NamedTemporaryFile("w", suffix=".hcl") as file:
    print(TWENTY_MACHINES, file=file, flush=True)
    new, old = best(sys.argv[1:], file.name, 1)
print(f"A run with 20 machines: {new:.2f} s instead of {old:.2f} s, {new - old:+.2f} s")
