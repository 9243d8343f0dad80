# SPDX-License-Identifier: MIT
"""The exam finds the flaws of a bad program, and none in its good twin.

usage: exam.py BINARY [ROUNDS]
"""

import json
import os
import subprocess
import sys
import tempfile

BINARY = os.path.abspath(sys.argv[1])
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 1
PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "exam_program.py")
# The flaws of each program, which is examined in all situations, or in those that are about calls.
CONSUL = {
    "good": [],
    "bad": ["ignores an index that goes back", "keeps a lost lock", "no back-off", "no timeout"],
}
CALLS = {
    "keep-alive": [],
    "keeps-dead": ["calls dead instances"],
    "one-only": ["calls one instance only"],
    "never-returns": ["forgets instances that return"],
    "no-timeout": ["waits for a silent instance"],
    "no-retry": ["tries no other instance"],
    "old-addresses": ["fails in deployments"],
}
ONLY_CALLS = [
    "-only",
    "peace,dead-instance,returned-instance,silent-instance,refusing-instance,deployment",
]


def hold(kind, folder, *flags):
    report = os.path.join(folder, kind + ".json")
    command = [BINARY, "exam", "-report", report, *flags, "--", sys.executable, PROGRAM, kind]
    return report, subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    )


def examine(programs, *flags):
    """Examines the programs side by side."""
    with tempfile.TemporaryDirectory() as folder:
        exams = {kind: hold(kind, folder, *flags) for kind in programs}
        for kind, (report, process) in exams.items():
            output = process.communicate()[0]
            with open(report) as file:
                found = json.load(file)
            flaws = sorted(flaw["rule"] for flaw in found["flaws"])
            if flaws != programs[kind] or process.returncode != (2 if flaws else 0):
                sys.exit(
                    "exam: the %s program has %s, status %d:\n%s"
                    % (kind, flaws, process.returncode, output)
                )
            print(
                "exam: the %s program has %d flaws, after %d s"
                % (kind, len(flaws), found["seconds"]),
                flush=True,
            )


for number in range(ROUNDS):
    examine(CONSUL)
    examine(CALLS, *ONLY_CALLS)
