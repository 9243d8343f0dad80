# SPDX-License-Identifier: MIT
"""The run, process and thread of the calling code. An interpreter performs only one run."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Callable

from .incarnation import Incarnation
from .scheduler import SECOND, Thread, local

if TYPE_CHECKING:
    from .run import Run

run: Run | None = None


def current_run() -> Run:
    assert run
    return run


def current_thread() -> Thread:
    assert local.thread
    return local.thread


def current_process() -> Incarnation:
    return current_thread().process


def rejection(action: str, advice: str) -> Callable[..., Any]:
    """Returns the replacement for a function that is not supported."""
    return lambda *_, **__: current_run().scheduler.reject(action, advice)


def log_prefix() -> str:
    """Returns the virtual time and the calling process, as in the timeline."""
    if not (thread := local.thread):
        return ""
    return f"{thread.scheduler.now / SECOND:8.3f}s  {thread.process.name or 'test'}  "
