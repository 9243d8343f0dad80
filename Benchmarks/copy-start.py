#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the CPU time that a copy of a datacenter needs to start with that of a generated cluster.

usage: copy-start.py BINARY [NODES]

Each node has four service instances. Every instance listens, so the limit of open files must allow that.
"""

import json
import pathlib
import sys
import tempfile

from compare import medians, run

SERVERS = 5
INSTANCES_PER_NODE = 4
SERVICES = 100


def topology(client_count):
    nodes = [{"Node": f"server-{number}", "Role": "server"} for number in range(SERVERS)]
    for number in range(client_count):
        first = number * INSTANCES_PER_NODE
        services = [
            {
                "Service": f"service{index % SERVICES}",
                "Port": 21000 + index % SERVICES,
                "Checks": [{"CheckID": f"check-{index}", "Type": "http", "Interval": "10s"}],
            }
            for index in range(first, first + INSTANCES_PER_NODE)
        ]
        meta = {"rack": f"r{number // 40}"}
        nodes.append({"Node": f"node-{number}", "Meta": meta, "Services": services})
    return {"Nodes": nodes}


def main():
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)

    binary = sys.argv[1]
    node_count = int(sys.argv[2]) if len(sys.argv) == 3 else 5000
    count = node_count * INSTANCES_PER_NODE // SERVICES
    instances = ",".join(f"service{number}={count}" for number in range(SERVICES))

    with tempfile.TemporaryDirectory() as folder:
        file, snapshot = pathlib.Path(folder, "topology.json"), pathlib.Path(folder, "state.snap")
        file.write_text(json.dumps(topology(node_count)))
        run(binary, "run", "-sim-from", file, "--", binary, "snapshot", "save", snapshot)

        clusters = {
            "generated": [
                f"-sim-servers={SERVERS}",
                f"-sim-clients={node_count}",
                f"-sim-instances={instances}",
            ],
            "copy of a snapshot": [f"-sim-from={snapshot}"],
            "copy of a topology file": [f"-sim-from={file}"],
        }
        times = medians(
            3, lambda flags: run(binary, "run", *flags, "--", "true").cpu, list(clusters.values())
        )

    for name, time in zip(clusters, times):
        print(f"{name:24} {time:6.2f} CPU seconds  {time / times[0]:.2f} ×")


if __name__ == "__main__":
    main()
