#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the CPU time of gossip in two builds, in settled pools and in one that stays awake.

usage: gossip.py BINARY OLD_BINARY
"""

import os
import pathlib
import resource
import subprocess
import sys
import tempfile

ROUNDS = 5
WRITE = 'step { at = "5s"  put = "color"  value = "blue" }'
CRASH = 'step { at = "5s"  crash = "c1" }'
PARTIAL_PARTITION = """
load "orders" { writers = 1  rate = "30/m"  keys = "orders/"  via = "follower" }
step { at = "5s"  partition = "clients"  to = "leader" }
step { at = "5s"  partition = "leader"   to = "clients" }
"""
# The client agents, the duration and the steps. A scenario without any step would be inconclusive.
CASES = {
    "an idle day": (5, "24h", WRITE),
    "a day with one dead agent": (5, "24h", CRASH),
    "a crash among 10,000 agents": (10_000, "1m", CRASH),
    "an hour of a partial partition": (5, "1h", PARTIAL_PARTITION),
}
SCENARIO = """
servers = 3
clients = %d
duration = "%s"
%s
expect { never = "no leader" }
"""


def children_time():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def cpu_time(binary, scenario):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "gossip.hcl").write_text(scenario)
        before = children_time()
        result = subprocess.run(
            [binary, "scenario", "run", "gossip.hcl"], cwd=folder, capture_output=True, text=True
        )
        if result.returncode != 0:
            sys.exit(result.stdout + result.stderr)
        return children_time() - before


if len(sys.argv) != 3:
    sys.exit(__doc__)

binaries = [os.path.abspath(path) for path in sys.argv[1:]]
print("| | new | old | ratio |\n|---|---|---|---|")
for name, case in CASES.items():
    rounds = [[cpu_time(binary, SCENARIO % case) for binary in binaries] for _ in range(ROUNDS)]
    new, old = map(min, zip(*rounds))
    print(f"| {name} | {new:.3f} s | {old:.3f} s | {new / old:.2f} |", flush=True)
