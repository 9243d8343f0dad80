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
HAS_LEADER = 'expect { never = "no leader" }\n'
# A scenario without any step is inconclusive.
WRITE = 'step { at = "5s"  put = "color"  value = "blue" }\n'
CRASH = 'step { at = "5s"  crash = "c1" }\n'
SCENARIOS = {
    "an idle day": 'servers = 3\nclients = 5\nduration = "24h"\n' + WRITE + HAS_LEADER,
    "a day with one dead agent": 'servers = 3\nclients = 5\nduration = "24h"\n' + CRASH + HAS_LEADER,
    "a crash among 10,000 agents": 'servers = 3\nclients = 10000\nduration = "1m"\n' + CRASH + HAS_LEADER,
    "an hour with the client agents cut off from the leader": """
servers = 3
clients = 5
duration = "1h"
load "orders" { writers = 1  rate = "30/m"  keys = "orders/"  via = "follower" }
step { at = "5s"  partition = "clients"  to = "leader" }
step { at = "5s"  partition = "leader"   to = "clients" }
expect { that = "requests > 0" }
""",
}


def children_time():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def cpu_time(binary, scenario):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "gossip.hcl").write_text(scenario)
        before = children_time()
        result = subprocess.run([binary, "scenario", "run", "gossip.hcl"], cwd=folder, capture_output=True, text=True)
        if result.returncode != 0:
            sys.exit(result.stdout + result.stderr)
        return children_time() - before


if len(sys.argv) != 3:
    sys.exit(__doc__)

binaries = [os.path.abspath(path) for path in sys.argv[1:]]
print("| | new | old | ratio |\n|---|---|---|---|")
for name, scenario in SCENARIOS.items():
    rounds = [[cpu_time(binary, scenario) for binary in binaries] for _ in range(ROUNDS)]
    new, old = map(min, zip(*rounds))
    print(f"| {name} | {new:.3f} s | {old:.3f} s | {new / old:.2f} |", flush=True)
