# SPDX-License-Identifier: MIT
"""Checks that the command in a report repeats the failure.

The reruns of a seed share one interpreter. So they can't reveal that a failure depends on a cache
that an earlier seed has filled, or on the hashes of strings.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Callable

from ._virtual.failures import Failure

Launcher = Callable[[Mapping[str, str]], None]
"""Runs the test in a new interpreter, with these additional environment variables."""

ADVICE = (
    "Look for state that outlives a run, such as fixtures, singletons, caches and files, and for "
    "code that depends on id() or on the order of a set."
)

_HEADING = "Repeat it with: "
_RESULT_FILE = "_FAKE_CONSUL_RESULT_FILE"
_HASH_SEEDS = ["0", "1", "2"]


def hand_in(failure: Failure | None) -> bool:
    """If `confirmed` has started this interpreter, passes it the result and returns true."""
    if path := os.environ.get(_RESULT_FILE):
        Path(path).write_text(str(failure and failure.identity), encoding="utf-8")
    return bool(path)


def confirmed(report: str, failure: Failure, launch: Launcher | None) -> str:
    """Returns the report with a command that has been tried, or else with a warning."""
    body, _, command = report.rpartition(_HEADING)
    words = [word for word in command.split()[:2] if word.startswith("FAKE_CONSUL_")]
    variables = dict(word.split("=") for word in words)
    fixed = os.environ.get("PYTHONHASHSEED", "")

    for hash_seed in [fixed] if fixed.isdigit() else _HASH_SEEDS:
        identity = launch and _run(launch, {**variables, "PYTHONHASHSEED": hash_seed})
        if identity is None:
            return f"{report}\nThe failure has repeated in this process. That command is untested."
        if identity == failure.identity:
            return f"{body}{_HEADING}PYTHONHASHSEED={hash_seed} {command}"

    return f"{body}The seed does not repeat this failure in a new process. {ADVICE}"


def _run(launch: Launcher, variables: Mapping[str, str]) -> str | None:
    with tempfile.TemporaryDirectory() as folder:
        result = Path(folder) / "result"
        launch({**variables, _RESULT_FILE: str(result)})
        return result.read_text(encoding="utf-8") if result.exists() else None
