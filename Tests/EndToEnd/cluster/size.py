# SPDX-License-Identifier: MIT
"""Checks that a cluster's cost grows at most linearly with the number of agents.

usage: size.py BINARY

Counts the events and the memory of new clusters with 2,000 and with 8,000 client agents. Exits with
status 1 if the larger one needs much more than four times as much.
"""

import pathlib
import re
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster


def cost(clients):
    # Without -dev, each agent would create a data directory, which doubles the time to start.
    flags = ["-dev", "-grpc-port", "-1", "-log-level", "info", "-sim-paused", "-sim-seed", "1"]
    with Cluster(sys.argv[1], *flags, "-sim-clients", str(clients)) as cluster:
        events = int(re.search(r"of (\d+) lines", cluster.sim("trace")).group(1))
        status = open("/proc/%d/status" % cluster.process.pid).read()
        return events, int(re.search(r"VmRSS:\s+(\d+)", status).group(1))


empty = cost(1)
small = cost(2_000)
large = cost(8_000)
for what, alone, few, many in zip(("events", "KB of memory"), empty, small, large):
    growth = (many - alone) / (few - alone)
    print(
        "size: %d %s with 2,000 agents, %d with 8,000: %.2f times as many"
        % (few, what, many, growth)
    )
    if growth > 4.4:
        sys.exit("size: the %s grow faster than the number of agents" % what)
