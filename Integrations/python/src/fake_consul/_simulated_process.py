# SPDX-License-Identifier: MIT
"""The test's view of a simulated process."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any, Callable

from ._agent import Agent
from ._virtual.current import current_run
from ._virtual.failures import users_place
from ._virtual.incarnation import Incarnation

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class Process:
    """A process of your application, which faults can freeze, kill and restart.

    The value that the process's function receives stands for one incarnation, from a start until
    its death. The value that `Simulation.process` returns stands for whichever is the latest.
    """

    name: str
    """The name by which faults select the process, and reports mention it."""
    agent: Agent
    """The agent on the same machine. The process also reaches it at `localhost:8500`."""

    def __init__(self, name: str, agent: Agent, incarnation: Incarnation | None = None) -> None:
        self.name = name
        self.agent = agent
        self._incarnation = incarnation

    @property
    def is_running(self) -> bool:
        """False while the process is frozen or dead. Invariants use it to skip leftover state."""
        return self._incarnation is not None and self._incarnation.is_running

    @property
    def folder(self) -> Path:
        """The machine's folder, in which scripts and modules start. It is empty in each new run.

        A process first runs when the test waits, so the test can still put files there.
        """
        return current_run().folder_of(self.agent.name)

    def observe(self, module: str, read: Callable[[Any], Any], default: Any = False) -> Any:
        """Calls `read` with the process's own copy of a module, and returns the result:

            process.observe("election", lambda election: election.is_leader)

        The script `app.py` is "app" or "__main__". `read` has the process's clock and environment,
        so compare times inside it. If it sleeps or sends a request, it gets a `FakeConsulError`.
        Take enums and classes from that copy too: those that the test imports never equal them.

        Returns `default` while the process is frozen or dead, or has not yet imported the module or
        defined the name. If no process ever does, as after a typo, the test is inconclusive.
        """
        run, process = current_run(), self._incarnation
        run.require_inside()
        if not (process and process.is_running):
            return default

        subject = f"observe({module!r}) at {users_place()}"
        key = subject, getattr(read, "__code__", None)
        with run.scheduler.inside(process):
            is_main = module == process.program and module not in sys.modules
            try:
                result = read(_imported("__main__" if is_main else module))
            except (AttributeError, NameError) as error:
                if key in process.observations:
                    raise
                run.observation_gaps.setdefault(key, f"{subject} never succeeded: {error}")
                return default

        process.observations.add(key)
        run.observation_gaps[key] = None
        return result

    def __repr__(self) -> str:
        return f"<process {self.name} on {self.agent.name}>"


def _imported(module: str) -> Any:
    if module not in sys.modules:
        raise NameError("the process has not imported this module")
    return sys.modules[module]
