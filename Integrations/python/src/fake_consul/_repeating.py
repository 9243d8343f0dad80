# SPDX-License-Identifier: MIT
"""Checks that the command in a report reproduces the failure.

The reruns of a seed share one interpreter. So they can't reveal that a failure depends on a cache
that an earlier seed has filled, or on the hashes of strings.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Callable

from ._control import Json
from ._virtual.failures import Failure

Launcher = Callable[[Mapping[str, str]], None]
"""Runs the test in a new interpreter, with these additional environment variables."""

ADVICE = (
    "Look for state that outlives a run, such as fixtures, singletons, caches and files, and for "
    "code that depends on id() or on the order of a set."
)

_RESULT_FILE = "_FAKE_CONSUL_RESULT_FILE"
_HASH_SEEDS = ["0", "1", "2"]


def hand_in(failure: Failure | None) -> bool:
    """If `confirmed` has started this interpreter, passes it the result and returns true."""
    if path := os.environ.get(_RESULT_FILE):
        Path(path).write_text(str(failure and failure.identity), encoding="utf-8")
    return bool(path)


def confirmed(found: Json, failure: Failure, command: str, launch: Launcher | None) -> str:
    """Returns the report with a command that has been tried, or else with a warning.

    `found` is the member `failure` of the simulator's result.
    """
    variables = {"FAKE_CONSUL_SEED": found["seed"]}
    if found["faults"] is not None:
        variables["FAKE_CONSUL_FAULTS"] = ",".join(map(str, found["faults"])) or "none"

    def report(variables: Mapping[str, str]) -> str:
        assignments = " ".join(f"{name}={value}" for name, value in variables.items())
        return f"{found['report']}\nReproduce it with: {assignments} {command}"

    fixed = os.environ.get("PYTHONHASHSEED", "")
    for hash_seed in [fixed] if fixed.isdigit() else _HASH_SEEDS:
        tried = {"PYTHONHASHSEED": hash_seed, **variables}
        identity = launch and _run(launch, tried)
        if identity is None:
            warning = "The failure has repeated in this process. That command is untested."
            return f"{report(variables)}\n{warning}"
        if identity == failure.identity:
            return report(tried)

    if found["failed_reruns"] < found["reruns"]:
        return f"{report(variables)}\nThat command has not failed yet, so run it several times."
    warning = "The seed does not reproduce this failure in a new process."
    return f"{found['report']}\n{warning} {ADVICE}"


def _run(launch: Launcher, variables: Mapping[str, str]) -> str | None:
    with tempfile.TemporaryDirectory() as folder:
        result = Path(folder) / "result"
        launch({**variables, _RESULT_FILE: str(result)})
        return result.read_text(encoding="utf-8") if result.exists() else None
