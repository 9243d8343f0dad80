#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Counts the runs until each bug of docs/measurements/bugs-found.md is found. Needs Python 3.11.

The exit status is 1 unless every bug is found in time from at least nine of ten starting seeds.
"""

import argparse
import math
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

INTEGRATIONS = Path(__file__).resolve().parent.parent / "Integrations"
RUNS = 200
RUNS_FOR_TWO_HOLDERS = 20
GO_BUGS = [
    ("election", "TestOnlyOneWorkerLeads", "at most one leader"),
    ("bugs", "TestSemaphoreHasOneHolder", "at most one holder"),
    ("bugs", "TestSemaphoreNeedsLiveSession", "no ended session takes a slot"),
    ("bugs", "TestGoKitReportsRecovery", "subscribers hear of the recovery"),
    ("leaderelection", "TestOnlyOneElectionLeads", "at most one leader"),
]


def python_bugs(binary, work):
    """Yields each bug's name, its command, and a text that only its own failure prints."""
    listing = subprocess.check_output(
        [INTEGRATIONS / "test-published", binary, "--collect-only", "-k", "default-faults"],
        env={**os.environ, "PUBLISHED_WORK": work},
        text=True,
    )
    pytest = [work / "venv/bin/pytest", "-p", "no:cacheprovider", "-W", "ignore", "--xfail-tb"]
    tests = list(re.finditer(r"^published/test_(\w+)\.py::(\w+).*", listing, re.MULTILINE))
    if not tests:
        sys.exit(f"pytest listed no tests:\n{listing}")
    for test in tests:
        yield f"{test[1]}.{test[2]}", [*pytest, INTEGRATIONS / "python" / test[0]], "1 xfailed"


def go_bugs(binary, work, version, library):
    """Like `python_bugs`. The command is None if Go or the library is unavailable."""
    subprocess.check_call(
        [INTEGRATIONS / "test-go", binary, version, "compile"],
        env={**os.environ, "EXAMPLE_BINARIES": work, "LEADER_ELECTION": library or ""},
        stdout=sys.stderr,
    )
    for package, test, condition in GO_BUGS:
        program = work / f"{package}.test"
        command = [program, "-test.run", f"^{test}$"] if program.exists() else None
        yield f"{package}.{test}", command, f'"{condition}" was'


def runs_until_failure(command, expected, first_seed):
    variables = {**os.environ, "FAKE_CONSUL_SEEDS": f"{first_seed}..{first_seed + RUNS - 1}"}
    result = subprocess.run(command, check=False, env=variables, capture_output=True, text=True)
    failure = re.search(r"Run (\d+) failed", result.stdout)
    if failure and expected in result.stdout:
        return int(failure[1])
    print(result.stdout, result.stderr, file=sys.stderr)
    return math.inf


def cpu_seconds():
    times = os.times()
    return times.children_user + times.children_system


def measure(name, command, expected, starts):
    """Prints a bug's row. Returns false if the bug was too often found late or missed."""
    if not command:
        print(f"| `{name}` | skipped | | | |")
        return True

    before = cpu_seconds()
    runs = sorted(runs_until_failure(command, expected, start * 1000) for start in range(starts))
    seconds = (cpu_seconds() - before) / starts

    limit = RUNS_FOR_TWO_HOLDERS if re.search("OnlyOne|OneHolder|one_holder", name) else RUNS
    in_time = sum(count <= limit for count in runs)
    texts = ["missed" if count == math.inf else str(count) for count in runs]
    columns = [texts[starts // 2], f"{in_time} within {limit}", f"{seconds:.2f}", " ".join(texts)]
    print(f"| `{name}` | {' | '.join(columns)} |", flush=True)
    return in_time * 10 >= starts * 9


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--starts", type=int, default=10, help="the number of starting seeds")
    parser.add_argument("--go", default="1.26.3", metavar="VERSION")
    parser.add_argument(
        "--leader-election",
        type=os.path.abspath,
        metavar="FOLDER",
        help="the source of dmitriyGarden/consul-leader-election, which Debian lacks",
    )
    options = parser.parse_args()
    if options.starts < 1:
        parser.error("--starts must be at least 1")

    with tempfile.TemporaryDirectory() as work:
        os.environ.update(
            FAKE_CONSUL_BINARY=options.binary,
            FAKE_CONSUL_CACHE="off",
            FAKE_CONSUL_REPORTS=work,
            PYTHONHASHSEED="0",
            PYTHONPYCACHEPREFIX=f"{work}/cache",
        )
        bugs = [
            *python_bugs(options.binary, Path(work)),
            *go_bugs(options.binary, Path(work), options.go, options.leader_election),
        ]
        print("| Bug | median | in time | CPU seconds | runs until the first failure |")
        print("|---|---|---|---|---|")
        results = [measure(*bug, options.starts) for bug in bugs]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
