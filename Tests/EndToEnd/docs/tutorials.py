#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Follows the tutorials that need only the command: each finds its bug, and its fix passes.

usage: tutorials.py BINARY

The files, the commands and their expected output come from the pages. Needs node and promtool.
"""

import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

TUTORIALS = pathlib.Path(__file__).resolve().parents[3] / "docs/tutorials"
BINARY = pathlib.Path(sys.argv[1]).resolve()
PASSED, FAILED = 0, 2


def blocks(page, language):
    found = re.findall(r"```(\w*)\n(.*?)```", (TUTORIALS / page).read_text(), re.DOTALL)
    return [text for name, text in found if name == language]


def without_numbers(line):
    return re.sub(r"\d+", "0", line)


def check(files, command, status, lines):
    """Runs a command next to files, and checks its status and that it prints these lines."""
    with tempfile.TemporaryDirectory() as folder:
        for name in ["docs", "fixtures"]:
            pathlib.Path(folder, name).symlink_to(TUTORIALS.parents[1] / name)
        for name, text in files.items():
            pathlib.Path(folder, name).write_text(text)
        result = subprocess.run(
            [BINARY, *shlex.split(command)[1:]], cwd=folder, text=True, capture_output=True
        )

    report = f"$ {command}\n{result.stdout}"
    printed = [without_numbers(line) for line in result.stdout.splitlines()]
    missing = [line for line in lines if line != "..." and without_numbers(line) not in printed]
    if result.returncode != status or missing:
        sys.exit(f"{report}{result.stderr}status {result.returncode}, missing lines: {missing}")
    print(report, flush=True)


def follow_alerts():
    rules, second, third = blocks("alerts.md", "yaml")
    steps = [
        (rules, FAILED),
        (re.sub(r" *expr: .*\n", second, rules), PASSED),
        (re.sub(r" *expr: .*\n", second, rules), FAILED),
        (re.sub(r" *expr: .*\n", third, rules), PASSED),
        (rules, FAILED),
    ]
    sessions = blocks("alerts.md", "")
    assert len(sessions) == len(steps)
    for (text, status), session in zip(steps, sessions):
        command, *lines = session.removeprefix("$ ").splitlines()
        check({"rules.yml": text}, command, status, lines)


def follow_any_language():
    service, fix = blocks("any-language.md", "js")
    fixed = re.sub(r"  } catch .*?\n  }\n", fix, service, flags=re.DOTALL)
    failure, success = blocks("any-language.md", "")

    for text, session, status in [(service, failure, FAILED), (fixed, success, PASSED)]:
        command, *lines = session.removeprefix("$ ").splitlines()
        # The whole search needs too much CPU time.
        check({"service.mjs": text}, command.replace(" -- ", " -seeds 5 -- "), status, lines)


def follow_chaos():
    program, fix = blocks("chaos.md", "sh")
    fixed = re.sub(r"  color=.*\n", fix, program)
    (scenario,) = blocks("chaos.md", "hcl")

    for text, session, status in zip([program, fixed], blocks("chaos.md", ""), [FAILED, PASSED]):
        command, *lines = session.removeprefix("$ ").splitlines()
        check({"app.sh": text, "outage.hcl": scenario}, command, status, lines)


follow_alerts()
if tracing.is_permitted():
    follow_any_language()
    follow_chaos()
else:
    print("SKIPPED: the exam and the scenario, because tracing is impossible here")
