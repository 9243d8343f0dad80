# SPDX-License-Identifier: MIT
"""Exams: how a program behaves on Consul's bad day."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass

from ._binary import find_binary
from .errors import FakeConsulError


@dataclass(frozen=True)
class ExamReport:
    """What an exam found. As text, it has a line for each situation, and says what to change."""

    #: For each situation `good`, `weak` or `bad`. Those that don't concern the program are missing.
    verdicts: dict[str, str]
    #: The rules that the program breaks, such as `no back-off`, the worst first.
    flaws: list[str]
    text: str

    @property
    def passed(self) -> bool:
        """True if nothing is bad."""
        return "bad" not in self.verdicts.values()

    def __str__(self) -> str:
        return self.text


def exam(
    command: Sequence[str],
    *,
    only: Sequence[str] = (),
    state: str = "",
    options: Sequence[str] = (),
) -> ExamReport:
    """Starts a program in about twenty situations, each with a simulated Consul of its own. Takes one to three minutes.

    The program finds Consul through `CONSUL_HTTP_ADDR`. `only` names situations or scenario files. `state` is a shell
    command that prints what the program knows. `options` are further options of `fake-consul exam`.
    """
    with tempfile.TemporaryDirectory() as folder:
        report = os.path.join(folder, "exam.json")
        flags = ["-report", report, *options]
        if only:
            flags += ["-only", ",".join(only)]
        if state:
            flags += ["-state", state]
        run = subprocess.run(
            [find_binary(), "exam", *flags, "--", *command], capture_output=True, text=True
        )
        if not os.path.exists(report):
            raise FakeConsulError(run.stderr.strip())
        with open(report, encoding="utf-8") as file:
            found = json.load(file)
    verdicts = {one["name"]: one["verdict"] for one in found["situations"] if one["verdict"]}
    return ExamReport(verdicts, [flaw["rule"] for flaw in found["flaws"]], run.stdout.strip())
