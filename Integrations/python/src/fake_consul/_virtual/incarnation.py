# SPDX-License-Identifier: MIT
"""The state of a simulated process, which a kernel and an interpreter would keep."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from enum import Enum
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from .interpreter import Context


class ProcessState(Enum):
    RUNNING = "running"
    FROZEN = "frozen"
    DEAD = "dead"


@dataclass(eq=False)
class Incarnation:
    """An application process from one start until its death, or the test itself."""

    name: str | None
    node: str
    agent: str
    pid: int
    environment: dict[str, str]
    context: Context
    program: str | None = None
    """The name of its script or module. `None` for a function, which shares the test's modules."""
    booted_at: int = -86_400 * 10**9
    """The origin of its monotonic clock, in nanoseconds since the start of the run."""
    observations: set[object] = field(default_factory=set)
    """The calls of `Process.observe` that have succeeded."""
    may_exit: bool = False
    """True if it has a restart policy, or has been told to terminate."""
    state: ProcessState = ProcessState.RUNNING
    signal_handlers: dict[int, Any] = field(default_factory=dict)
    signal_count: int = 0
    wakeup_descriptor: int = -1
    exit_handlers: list[partial[object]] = field(default_factory=list)
    pools: WeakKeyDictionary[ThreadPoolExecutor, ThreadPoolExecutor | None] = field(
        default_factory=WeakKeyDictionary
    )
    """The thread pools that it uses, each with its own copy unless it has created the pool."""
    _changed_at: int = 0
    _ran_before: int = 0

    def __str__(self) -> str:
        return f'the process "{self.name}"' if self.name else "the test"

    @property
    def is_running(self) -> bool:
        return self.state is ProcessState.RUNNING

    @property
    def is_dead(self) -> bool:
        return self.state is ProcessState.DEAD

    def change(self, state: ProcessState, now: int) -> None:
        self._ran_before, self._changed_at, self.state = self.running_time(now), now, state

    def running_time(self, now: int) -> int:
        """Returns a clock in nanoseconds that stands still while the process is frozen or dead."""
        return self._ran_before + (now - self._changed_at if self.is_running else 0)
