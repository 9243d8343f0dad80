#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures an hour of Examples/alerts/prometheus.hcl, with the real Prometheus and Alertmanager.

usage: alerts.py BINARY
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile

EXAMPLES = pathlib.Path(__file__).resolve().parents[1] / "Examples/alerts"

with tempfile.NamedTemporaryFile("w", suffix=".hcl") as file:
    settings = f'duration = "1h"  directory = "{EXAMPLES}"'
    print((EXAMPLES / "prometheus.hcl").read_text(), settings, file=file, flush=True)
    start = os.times()
    output = subprocess.check_output([sys.argv[1], "scenario", "run", file.name, "-json"])
    end = os.times()

simulated = json.loads(output)["seconds"]
times = {"wall time": end.elapsed - start.elapsed, "CPU time": sum(end[2:4]) - sum(start[2:4])}
for name, seconds in times.items():
    print(f"{name}: {seconds:.1f} s, {seconds / simulated:.4f} of real time")
