# SPDX-License-Identifier: MIT
"""Checks that the same seed and the same calls produce the same trace hash in every build.

usage: same_trace.py BINARY...

Runs a sequence of faults, writes and clock advances twice against each binary, with the clock
paused between calls. Exits with status 1 if two hashes differ.
"""

import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster


def curl(address, *arguments):
    return subprocess.run(
        ["curl", "-s", "-m", "20", *arguments[:-1], "http://%s%s" % (address, arguments[-1])],
        capture_output=True,
        text=True,
    ).stdout


def play(binary, seed):
    """Runs the sequence, and returns the end of the trace."""
    with Cluster(binary, "-sim-paused", "-sim-seed", str(seed)) as cluster:
        for number in range(20):
            curl(
                cluster.agents["s2"], "-X", "PUT", "-d", str(number), "/v1/kv/key-%d" % (number % 5)
            )

        for order in (
            ["crash", "s1"],
            ["advance", "20s"],
            ["heal"],
            ["advance", "40s"],
            ["partition", "s2", "s1,s3"],
            ["advance", "30s"],
            ["heal"],
            ["pause", "s3"],
            ["advance", "10s"],
            ["heal"],
            ["advance", "60s"],
        ):
            cluster.sim(*order)

        curl(cluster.agents["s2"], "-X", "PUT", "-d", "last", "/v1/kv/last")
        return cluster.sim("trace")


for seed in (1, 2):
    traces = {}
    for binary in sys.argv[1:]:
        for _ in range(2):
            traces.setdefault(play(binary, seed), []).append(binary)
    if len(traces) != 1:
        for text, binaries in traces.items():
            print(binaries, text[-3000:])
        sys.exit("same trace: seed %d gave %d different traces" % (seed, len(traces)))

print("same trace: the same in %d builds" % len(sys.argv[1:]))
