#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Records the responses of a real Consul to the steps of a case.

    record.py --binary CONSUL FILE...

Each FILE has a case without responses: `name`, `area`, `about`, `config` and `steps` (see
README.md). The script runs the steps and writes the responses into the file. Values that differ
between runs become tokens.
"""

import argparse
import json
import subprocess

import contractlib

parser = argparse.ArgumentParser()
parser.add_argument("--binary", required=True, help="a real Consul")
parser.add_argument("files", nargs="+")

options = parser.parse_args()
version = json.loads(subprocess.check_output([options.binary, "version", "-format=json"]))[
    "Version"
]

for path in options.files:
    with open(path, encoding="utf-8") as file:
        case = json.load(file)

    agent = contractlib.Agent(options.binary, case.get("config"), case.get("node", "node1"))
    run = contractlib.Run(agent)
    recorder = contractlib.Recorder(agent, run)
    try:
        for step in case["steps"]:
            raw = run.run(step)
            if step["do"] in ("http", "join"):
                step["expect"] = recorder.http(raw, step)
            elif step["do"] == "cli":
                step["expect"] = recorder.cli(raw, step)
            elif step["do"] == "dns":
                step["expect"] = recorder.json(raw)
    finally:
        run.close()
        agent.stop()

    case["recorded_from"] = f"Consul {version}"
    with open(path, "w", encoding="utf-8") as file:
        json.dump(case, file, ensure_ascii=False, indent=1)
        file.write("\n")

    print(f"{path}: {len(case['steps'])} steps")
