# SPDX-License-Identifier: MIT
"""Exams: tests of how a program behaves when Consul fails."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass

from ._binary import find_binary
from ._values import as_list, require_list
from ._waiting import async_form, require_no_loop
from .errors import FakeConsulError


@dataclass(frozen=True)
class ExamReport:
    """The results of an exam. As a string, it has the findings and a line for each test case."""

    #: The verdict of the whole exam: `passed`, `failed` or `inconclusive`.
    verdict: str
    #: The evidence, or the reason why the exam did not pass.
    reason: str
    #: The verdict of each test case. Skipped test cases are omitted.
    verdicts: dict[str, str]
    #: The rules that the program violates, such as `no back-off`, worst first.
    findings: list[str]
    text: str

    @property
    def passed(self) -> bool:
        """True if at least one test case applies, and all that apply have passed."""
        return self.verdict == "passed"

    def __bool__(self) -> bool:
        return self.passed

    def __str__(self) -> str:
        return self.text


def exam(
    command: Sequence[str],
    *,
    only: Sequence[str] = (),
    state: str = "",
    options: Sequence[str] = (),
) -> ExamReport:
    """Runs a program in about 40 test cases against a simulated Consul.

    It takes several minutes. On Linux on x86-64, it uses virtual time, and finds more.

    The program finds Consul through `CONSUL_HTTP_ADDR`. `only` names test cases.
    `state` is a URL, a file or a shell command with the program's state. `options` are additional
    flags for `fake-consul exam`.

    Raises `FakeConsulError` if the exam could not run, as when the program can't start. On a
    running asyncio loop, use `exam_async`.
    """
    require_no_loop("exam")
    require_list(command, "command")
    require_list(options, "options")
    with tempfile.TemporaryDirectory() as folder:
        report = os.path.join(folder, "exam.json")
        flags = ["-report", report, *options]
        if only:
            flags += ["-only", ",".join(as_list(only))]
        if state:
            flags += ["-state", state]
        run = subprocess.run(
            [find_binary(), "exam", *flags, "--", *command], capture_output=True, text=True
        )
        if not os.path.exists(report):
            raise FakeConsulError(run.stderr.strip())
        if run.returncode not in (0, 2, 3):  # 2 means failed, and 3 inconclusive.
            raise FakeConsulError(f"{run.stdout.strip()}\n{run.stderr.strip()}")
        with open(report, encoding="utf-8") as file:
            found = json.load(file)
    verdicts = {case["name"]: case["verdict"] for case in found["test_cases"] if case["verdict"]}
    findings = [finding["rule"] for finding in found["findings"]]
    return ExamReport(found["verdict"], found["reason"], verdicts, findings, run.stdout.strip())


exam_async = async_form(exam)
