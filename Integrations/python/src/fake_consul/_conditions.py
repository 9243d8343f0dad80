# SPDX-License-Identifier: MIT
"""Evaluates the user's conditions, so that none is true or false by mistake."""

from __future__ import annotations

import inspect
import reprlib
from types import TracebackType
from typing import Any, Callable

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class Condition:
    """A function that returns a Boolean. A failed assertion counts as false."""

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
        """The error, as the end of a message."""
        text = repr(self.error) if isinstance(self.error, LookupError) else str(self.error or "")
        text = text[:4000].encode(errors="replace").decode()
        return text and f": {text}"

    def start(self) -> Any:
        """Returns a Boolean, or an awaitable to pass to `finish`."""
        self.error = None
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
        # NumPy has its own type.
        if type(result).__name__ in ("bool", "bool_"):
            return bool(result)

        advice = "Return a comparison, all(...), any(...) or bool(...)."
        if result is None:
            advice = "Return True or False on every path, also after assertions."
        elif callable(result):
            advice = "Call it."
        raise self._wrong_result(reprlib.repr(result), advice)

    def _wrong_result(self, result: str, advice: str) -> TypeError:
        error = TypeError(f"The condition returned {result}, not a Boolean. {advice}")
        return error.with_traceback(self._origin)


def _discard(value: object) -> None:
    if inspect.iscoroutine(value):
        value.close()
