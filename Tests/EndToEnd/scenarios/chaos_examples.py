#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs Examples/chaos: each correct program passes, also without namespaces, and each bug fails as its README says.

usage: chaos_examples.py BINARY [SEEDS]
"""

import errno
import json
import os
import pathlib
import re
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

EXAMPLES = pathlib.Path(__file__).resolve().parents[3] / "Examples/chaos"
BINARY = sys.argv[1]
SEEDS = int(sys.argv[2]) if len(sys.argv) > 2 else 2


def forbid_namespaces():
    mount = 165
    tracing.break_call(mount, errno.EPERM)


def run(path, *flags, bug="", **options):
    command = [BINARY, "scenario", "run", path, "-json", "-shrink=false", *flags]
    variables = {**os.environ, "BUG": bug, "PYTHONDONTWRITEBYTECODE": "1"}
    result = subprocess.run(command, env=variables, text=True, capture_output=True, **options)
    assert result.stdout, result.stderr
    return json.loads(result.stdout)


def first_failure(report):
    failed = [check for check in report["expectations"] if check["verdict"] == "failed"]
    return min(failed, key=lambda check: check["at"])["what"] if failed else report["verdict"]


if not tracing.is_permitted():
    print("SKIPPED: the chaos examples, because tracing is impossible here")
    sys.exit()

rows = re.findall(
    r"\((\S+\.hcl)\)(.*?) \| `(.+)` \| `(.+)` \|", (EXAMPLES / "README.md").read_text()
)
assert {row[0] for row in rows} == {file.name for file in EXAMPLES.glob("*.hcl")}

problems = []
on_one_disk = run(EXAMPLES, "-seed", "1", preexec_fn=forbid_namespaces)
assert all("(limitation: shared processes)" in json.dumps(report) for report in on_one_disk)
for report in run(EXAMPLES, "-seeds", str(SEEDS)) + on_one_disk:
    print(report["verdict"], report["scenario"], flush=True)
    if report["verdict"] != "passed":
        problems.append(f"{report['command']}: {report['reason']}")

for file, needs_search, bug, expectation in rows:
    single_runs = [["-seed", str(seed + 1)] for seed in range(SEEDS)]
    for flags in [["-seeds", "20"]] if needs_search else single_runs:
        report = run(EXAMPLES / file, *flags, bug=bug)
        if not first_failure(report).startswith(expectation):
            problems.append(f"BUG={bug} {report['command']}: {first_failure(report)}")
    print(f"{file} with {bug}: {report['reason']}", flush=True)

sys.exit("\n".join(problems) or None)
