# SPDX-License-Identifier: MIT
"""Saves the bugs of faulty programs as scenarios, which must fail until the bug is fixed.

usage: exam_scenarios.py BINARY [NAME...]

The programs are those of exam_verdicts.py and exam_program.py. By default, all of them run.
At least four of five bugs must get a scenario, and each of those scenarios must be right.
"""

import json
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import exam_verdicts
import tracing
from exam_verdicts import BINARY, FAIL, IMITATE, IMITATIONS, PASS, Case

MAX_LINES = 15

CALLER = shlex.join([sys.executable, str(IMITATIONS.with_name("exam_program.py"))])
# The test case that shows each bug of exam_program.py.
CALL_BUGS = {
    "keeps-dead": "dead-instance",
    "one-only": "no-faults",
    "sticks": "dead-instance",
    "never-returns": "returned-instance",
    "no-timeout": "silent-instance",
    "no-retry": "refusing-instance",
    "old-addresses": "deployment",
}
CASES = [
    # Of the real programs, only HAProxy has a setting that corrects it.
    *(case for case in exam_verdicts.CASES if case.status == FAIL and case.tool in ("", "haproxy")),
    *(
        Case(bug, name, FAIL, command=f"{CALLER} {bug}", state="")
        for bug, name in CALL_BUGS.items()
    ),
    Case("bad", "no-leader,frozen", FAIL, command=f"{CALLER} bad"),
    Case(
        "two-leaders",
        "rpc-limit",
        FAIL,
        command=f"{IMITATE} leads-while-rejected",
        flags="-replicas 2 -claim true",
    ),
]
# The replacements that correct the command in a scenario.
CORRECTIONS = {
    "exam_imitations.py": "exam_corrections.py",
    "default.cfg": "long-holds.cfg",
    f"{CALLER} bad": f"{CALLER} good",
    **{f"{CALLER} {bug}": f"{CALLER} caller" for bug in CALL_BUGS},
}


def problems_of(path):
    """Yields the problems of a saved scenario."""
    text = corrected = path.read_text()
    if len(text.splitlines()) > MAX_LINES:
        yield f"it has more than {MAX_LINES} lines:\n{text}"
    for old, new in CORRECTIONS.items():
        corrected = corrected.replace(old, new)

    variants = [(text, FAIL), (corrected, PASS)]
    # An edit that makes the program pick another instance doesn't fix its bug.
    variants += [
        (text.replace(command, command + " rotated"), FAIL)
        for command in (f"{CALLER} one-only", f"{CALLER} sticks")
        if command in text
    ]
    for content, status in variants:
        copy = path.with_name("copy.hcl")
        copy.write_text(content)
        run = subprocess.run([BINARY, "scenario", "run", copy], capture_output=True, text=True)
        if run.returncode != status:
            output = run.stdout + run.stderr
            yield f"the exit status is {run.returncode}, not {status}:\n{content}{output}"


def check(case, folder):
    """Yields each bug of a program, with "ok", "not saved" or "WRONG", and the details."""
    for name, content in exam_verdicts.FILES.items():
        (folder / name).write_text(content)
    status, output = exam_verdicts.run_exam(case, folder, "-save", "saved", "-report", "exam.json")
    if status != FAIL:
        yield "the exam", "WRONG", output
        return

    for finding in json.loads((folder / "exam.json").read_text())["findings"]:
        if finding["severity"] != "violation":
            continue
        if "file" in finding["scenario"]:
            problems = "\n".join(problems_of(folder / finding["scenario"]["file"]))
            yield finding["rule"], "WRONG" if problems else "ok", problems
        else:
            yield finding["rule"], "not saved", finding["scenario"]["reason"]


def main():
    cases = {case.name: case for case in CASES}
    names = sys.argv[2:] or list(cases)
    if not set(names) <= set(cases):
        sys.exit(f"{__doc__}\nNames: {', '.join(cases)}")
    if not tracing.is_permitted():
        print("SKIPPED: the exam's scenarios, because tracing is impossible here")
        return

    outcomes = []
    for case in map(cases.get, names):
        if case.tool and not shutil.which(case.tool):
            print(f"SKIPPED: {case.name}, because {case.tool} is not installed", flush=True)
            continue

        start = time.monotonic()
        with tempfile.TemporaryDirectory() as folder:
            for rule, outcome, details in check(case, pathlib.Path(folder)):
                seconds = time.monotonic() - start
                print(f"{case.name:26} {seconds:5.1f}s  {rule}: {outcome}  {details}", flush=True)
                outcomes.append(outcome)

    print(f"exam scenarios: {outcomes.count('ok')} of {len(outcomes)} bugs have a right scenario")
    if "WRONG" in outcomes or outcomes.count("ok") * 5 < len(outcomes) * 4:
        sys.exit(1)


if __name__ == "__main__":
    main()
