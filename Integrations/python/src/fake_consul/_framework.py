# SPDX-License-Identifier: MIT
"""What a test framework contributes to a simulation test."""

from __future__ import annotations

import sys
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path

from ._control import Json


class Framework:
    """The defaults are for a plain call of `simulate`.

    Each run has a folder, through which its process can pass files to the test's process.
    """

    outcomes: tuple[type[BaseException], ...] = ()
    """The exceptions that end a test without failing it, such as a skip."""

    exceptions: tuple[type[BaseException], ...] = ()
    """Its own exception classes, if they can't be imported by their names."""

    def __init__(self, name: str, command: str) -> None:
        self.name = name
        self.command = command
        self.environment: dict[str, str] = {}
        """Further variables for the simulator, such as `FAKE_CONSUL_SEEDS`."""
        self.debugs = False
        """True if `examine` starts a debugger."""
        self.remembered: Json | None = None
        """The failure to try first. Afterwards, it is the one to try next time."""

    # In the process of a run

    def around_run(self, run_id: int, folder: Path) -> AbstractContextManager[None]:
        return nullcontext()

    def examine(self, error: BaseException, folder: Path) -> None:
        """Receives the exception that ends the test, while its frames are alive."""

    # In the test's process

    def show_progress(self, text: str) -> None:
        """An empty text removes the previous one."""

    def show_failure(self, line: str) -> None:
        """Receives a failure whose report has to wait for further runs."""
        print(f"{self.name}: {line}", file=sys.stderr)

    def expect_debugger(self) -> None:
        """Called when the test may start to wait for the user."""

    def adopt(self, folder: Path) -> None:
        """Receives the folder of the reported run, or else that of the last one."""
