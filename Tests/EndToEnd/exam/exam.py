# SPDX-License-Identifier: MIT
"""In real time, the exam reports the bugs of a bad program, and nothing for a correct one.

usage: exam.py BINARY

Real time is slow, so further verdicts belong in exam_verdicts.py.
"""

import concurrent.futures
import json
import pathlib
import subprocess
import sys
import tempfile

BINARY = pathlib.Path(sys.argv[1]).resolve()
PROGRAM = pathlib.Path(__file__).resolve().with_name("exam_program.py")
STATE = 'exec cat "$TMPDIR/state"'
LEARNED = ["follows the instances of web", "follows the lock jobs/lock"]
PASSED, FAILED, INCONCLUSIVE = 0, 2, 3

# The test cases of each program, and its expected findings.
EXAMS = {
    "good": ("no-faults,no-leader,connection-refused,frozen,session-gone,dead-instance", set()),
    "bad": ("no-leader,frozen", {"keeps a lost lock", "no back-off", "no timeout"}),
}


def run_exam(kind, test_cases):
    """Returns the exit status, the output and the report."""
    with tempfile.TemporaryDirectory() as folder:
        report = pathlib.Path(folder, "exam.json")
        # A freeze in real time is too short to prove that a request has no timeout at all.
        flags = ["-only", test_cases, "-state", STATE, "-limit", "no timeout=70s"]
        exam = subprocess.run(
            [
                BINARY,
                "exam",
                "-real-time",
                "-report",
                report,
                *flags,
                "--",
                sys.executable,
                PROGRAM,
                kind,
            ],
            stdout=subprocess.PIPE,
            text=True,
        )
        return exam.returncode, exam.stdout, json.loads(report.read_text())


def check(kind):
    """Prints the result of a program's exam, and returns whether it is the expected one."""
    test_cases, expected = EXAMS[kind]
    status, output, report = run_exam(kind, test_cases)
    if status == INCONCLUSIVE and "overloaded" in output:
        status, output, report = run_exam(kind, test_cases)

    findings = {finding["rule"] for finding in report["findings"]}
    problems = [f"not learned: {text}" for text in LEARNED if text not in str(report["learned"])]
    problems += [f"skipped: {case['name']}" for case in report["test_cases"] if case["skipped"]]
    if findings != expected:
        problems.append(f"the findings are {sorted(findings)}, not {sorted(expected)}")
    if status != (FAILED if expected else PASSED):
        problems.append(f"the exit status is {status}")

    outcome = "; ".join(problems) or "as expected"
    print(
        f"{output}exam: the {kind} program, after {report['seconds']:.0f}s: {outcome}", flush=True
    )
    return not problems


with concurrent.futures.ThreadPoolExecutor() as pool:
    if not all(pool.map(check, EXAMS)):
        sys.exit("exam: a result is wrong")
