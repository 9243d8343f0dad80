# SPDX-License-Identifier: MIT
"""Evaluates the user's conditions, so that none is true or false by mistake."""

from __future__ import annotations

import dis
import inspect
import reprlib
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property, partial
from types import FunctionType
from typing import Any, Callable

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_MAX_HELPER_DEPTH = 3


class Condition:
    """A function that returns a Boolean, or has assertions and returns nothing."""

    failed_assertion: AssertionError | None = None
    """The reason why the condition was last false, if it has assertions."""

    def __init__(self, function: Callable[[], object]) -> None:
        if not callable(function):
            _discard(function)
            raise TypeError("The condition must be a function, such as `lambda: worker.is_leader`.")
        self._function = function

    @property
    def detail(self) -> str:
        """The failed assertion, as the end of a message."""
        text = str(self.failed_assertion or "")[:4000].encode(errors="replace").decode()
        return text and f": {text}"

    def start(self) -> Any:
        """Returns a Boolean, or an awaitable to pass to `finish`."""
        try:
            result = self._function()
        except AssertionError as error:
            return self._record(error)
        return result if type(result) is bool or inspect.isawaitable(result) else self._read(result)

    async def finish(self, result: object) -> bool:
        try:
            while inspect.isawaitable(result):
                result = await result
        except AssertionError as error:
            return self._record(error)
        return self._read(result)

    def is_true(self, cure: str) -> bool:
        """Evaluates a synchronous condition. The cure is for one that is `async`."""
        if isinstance(result := self.start(), bool):
            return result
        _discard(result)
        raise TypeError(f"The condition returned an awaitable, not a Boolean. {cure}")

    @cached_property
    def _only_asserts(self) -> bool:
        return _only_asserts(self._function, _MAX_HELPER_DEPTH)

    def _record(self, error: AssertionError) -> bool:
        if not self._only_asserts:
            raise error
        self.failed_assertion = error
        return False

    def _read(self, result: object) -> bool:
        # NumPy has its own type.
        if type(result).__name__ in ("bool", "bool_"):
            return bool(result)
        if result is None and self._only_asserts:
            return True

        cure = "Return a comparison, all(...), any(...) or bool(...)."
        if result is None:
            cure = "Return True or False on every path, or use only assert statements."
        elif callable(result):
            cure = "Call it."
        raise TypeError(f"The condition returned {reprlib.repr(result)}, not a Boolean. {cure}")


def _discard(value: object) -> None:
    if inspect.iscoroutine(value):
        value.close()


def _only_asserts(function: Any, depth: int) -> bool:
    """Returns true if the function or a helper has assertions, and `None` can't stand for false."""
    while isinstance(function, partial):
        function = function.func
    if not inspect.isroutine(function):
        function = function.__call__
    receiver = getattr(function, "__self__", None)
    function = inspect.unwrap(getattr(function, "__func__", function))
    if not isinstance(function, FunctionType):
        return False

    steps = list(dis.get_instructions(function))
    if function.__name__ != "<lambda>" and any(map(_returns_value, steps, steps[1:])):
        return False
    if any(map(_is_assertion, steps)):
        return True
    return depth > 0 and any(_only_asserts(f, depth - 1) for f in _helpers(function, receiver))


def _returns_value(previous: dis.Instruction, step: dis.Instruction) -> bool:
    if step.opname == "RETURN_VALUE":
        return step.is_jump_target or previous.argrepr != "None"
    return step.opname == "RETURN_CONST" and step.argval is not None


def _is_assertion(step: dis.Instruction) -> bool:
    """Recognizes `assert`, `raise`, methods such as `assertEqual`, `fail` and `verify`."""
    if step.opname == "RAISE_VARARGS":
        return True
    name = step.argval.lower() if step.opcode in dis.hasname else ""
    return name.startswith("assert") or name in ("fail", "verify")


def _helpers(function: FunctionType, receiver: object) -> Iterator[object]:
    """Returns the functions and methods that a function may call, without running any code."""
    names, module = function.__code__.co_names, function.__globals__
    values = [receiver, *(function.__defaults__ or ()), *map(module.get, names)]
    for cell in function.__closure__ or ():
        with suppress(ValueError):
            values.append(cell.cell_contents)

    owners = values + [item for v in values if isinstance(v, (list, tuple)) for item in v[:10]]
    # A collection may still be empty. This guess is unsafe for a lambda, whose None may mean false.
    if function.__name__ != "<lambda>":
        owners += [value for value in module.values() if type(value) is type]
    values += [inspect.getattr_static(owner, name, None) for owner in owners for name in names]
    return (value for value in values if inspect.isfunction(value) or inspect.ismethod(value))
