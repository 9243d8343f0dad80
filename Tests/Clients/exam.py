# SPDX-License-Identifier: MIT
"""The exam reports the bugs of a bad program, and nothing for its correct counterpart.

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
# The expected findings of each program, in all test cases or only in those about calls.
CONSUL = {
    "good": [],
    "bad": [
        "does not reacquire its lock",
        "ignores an index that goes back",
        "keeps a lost lock",
        "no back-off",
        "no timeout",
    ],
}
CALLS = {
    "keep-alive": [],
    "keeps-dead": ["calls dead instances"],
    "one-only": ["calls one instance only"],
    "never-returns": ["forgets instances that return"],
    "no-timeout": ["waits for a silent instance"],
    "no-retry": ["tries no other instance"],
    "old-addresses": ["fails in deployments"],
    "trusts-empty": ["stops calling healthy instances"],
}
ONLY_CALLS = "baseline,dead-instance,returned-instance,silent-instance,refusing-instance,deployment"
# The good program shows that the other test cases cause no false alarms.
TEST_CASES = {kind: "empty-list" if kind == "trusts-empty" else ONLY_CALLS for kind in CALLS}
TEST_CASES["bad"] = "no-leader,frozen,starts-empty,session-gone"

INCONCLUSIVE = 3


def hold(kind, folder):
    flags = ["-only", TEST_CASES[kind]] if kind in TEST_CASES else []
    state = os.path.join(folder, kind)
    if kind in CONSUL:
        flags += ["-state", f'read -r line < "{state}.$EXAM_PORT" && echo "$line"']
    report = os.path.join(folder, kind + ".json")
    command = [
        BINARY,
        "exam",
        "-report",
        report,
        *flags,
        "--",
        sys.executable,
        PROGRAM,
        kind,
        state,
    ]
    return report, subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    )


def examine(programs):
    """Examines the programs side by side."""
    with tempfile.TemporaryDirectory() as folder:
        exams = {kind: hold(kind, folder) for kind in programs}
        for kind, (report, process) in exams.items():
            output = process.communicate()[0]
            if process.returncode == INCONCLUSIVE:
                # The machine was overloaded, perhaps by the other exams.
                report, process = hold(kind, folder)
                output = process.communicate()[0]

            with open(report) as file:
                found = json.load(file)
            findings = sorted(finding["rule"] for finding in found["findings"])
            has_failed = findings and kind != "trusts-empty"  # That only gets a warning.
            expected = ("failed", 2) if has_failed else ("passed", 0)
            if findings != programs[kind] or (found["verdict"], process.returncode) != expected:
                sys.exit(
                    "%s\nexam: the %s program has %s, status %d"
                    % (output, kind, findings, process.returncode)
                )
            print(
                "exam: the %s program has %d findings, after %d s%s"
                % (
                    kind,
                    len(findings),
                    found["seconds"],
                    " with repetitions" if found["reduced_jobs"] else "",
                ),
                flush=True,
            )


for number in range(ROUNDS):
    examine(CONSUL)
    examine(CALLS)
