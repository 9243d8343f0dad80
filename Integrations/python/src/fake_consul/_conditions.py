# SPDX-License-Identifier: MIT
"""Evaluates the user's conditions, so that none is true or false by mistake."""

from __future__ import annotations

import asyncio
import inspect
import queue
import reprlib
import threading
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import Future
from types import TracebackType
from typing import Any, Callable

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# These are true in any state.
_PENDING = (Future, threading.Event, threading.Thread, queue.Queue, asyncio.Event, asyncio.Queue)


class Condition:
    """A function whose result counts as in an `if`. A failed assertion counts as false."""

    has_returned_none = False
    """True if the last result was `None`, as that of a function without `return` is."""

    error: Exception | None = None
    """The exception that has last made the condition false, if any."""

    def __init__(
        self,
        function: Callable[[], object],
        origin: TracebackType | None = None,
        *,
        waits: bool = False,
    ) -> None:
        """`origin` is the place that the error for a wrong result points to.

        If the caller `waits` for the condition, a missing key or element counts as false too.
        """
        if not callable(function):
            _discard(function)
            raise TypeError("The condition must be a function, such as `lambda: worker.is_leader`.")
        self._function = function
        self._origin = origin
        self._false_errors = (AssertionError, LookupError) if waits else (AssertionError,)

    @property
    def detail(self) -> str:
        """Why the condition was false, as the end of a message."""
        if self.has_returned_none:
            return ": the condition returned None"
        text = repr(self.error) if isinstance(self.error, LookupError) else str(self.error or "")
        text = text[:4000].encode(errors="replace").decode()
        return text and f": {text}"

    def start(self) -> Any:
        """Returns a Boolean, or an awaitable to pass to `finish`."""
        self.error, self.has_returned_none = None, False
        try:
            result = self._function()
        except self._false_errors as error:
            return self._record(error)
        return result if type(result) is bool or inspect.isawaitable(result) else self._read(result)

    async def finish(self, result: object) -> bool:
        try:
            while inspect.isawaitable(result):
                result = await result
        except self._false_errors as error:
            return self._record(error)
        return self._read(result)

    def is_true(self, advice: str) -> bool:
        """Evaluates a synchronous condition. The advice is for one that is `async`."""
        if isinstance(result := self.start(), bool):
            return result
        _discard(result)
        raise self._wrong_result("an awaitable", advice)

    def _record(self, error: Exception) -> bool:
        self.error = error
        return False

    def _read(self, result: object) -> bool:
        if advice := _advice_if_always_true(result):
            raise self._wrong_result(reprlib.repr(result), advice)
        self.has_returned_none = result is None
        return bool(result)

    def _wrong_result(self, result: str, advice: str) -> TypeError:
        error = TypeError(f"The condition returned {result}, which is always true. {advice}")
        return error.with_traceback(self._origin)


def _advice_if_always_true(result: object) -> str | None:
    if callable(result):
        return "Call it."
    if isinstance(result, (Iterator, AsyncIterator)):
        return "Return all(...), any(...) or list(...)."
    if isinstance(result, _PENDING):
        return "Return its state, such as done() or is_set()."
    if isinstance(result, (list, set)) and any(item is False for item in result):
        return "Return all(...), any(...) or len(...)."
    # Consul's clients return a missing key as (index, None).
    if type(result) is tuple and not all(result):
        return "Return one of its items."
    return None


def _discard(value: object) -> None:
    if inspect.iscoroutine(value):
        value.close()
