# SPDX-License-Identifier: MIT
"""Keeps waits from hiding a fault from asyncio code, and from ending by mistake."""

from __future__ import annotations

import asyncio
import inspect
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from functools import partial
from typing import Callable, TypeVar

from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

T = TypeVar("T")


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def require_no_loop(method: str) -> None:
    """Raises if a blocking call to this method would stop an event loop."""
    if running_loop():
        raise FakeConsulError(
            f"{method}() would block the running event loop, so your tasks would miss what happens "
            f"meanwhile. Use `await {method}_async(...)`."
        )


def checked(result: T, cure: str = "Use `await wait_until_async(...)`.") -> T:
    """Returns the result of a condition. Raises if it is true only because it has not run."""
    if isinstance(result, bool):
        return result
    if inspect.isawaitable(result):
        if inspect.iscoroutine(result):
            result.close()
        raise TypeError(f"The condition returned an awaitable, which is always true. {cure}")
    is_lazy = isinstance(result, (Iterator, Future, partial)) and not hasattr(result, "read")
    if is_lazy or inspect.isroutine(result) or inspect.isasyncgen(result):
        raise TypeError(f"The condition returned {result!r}, which is always true. Evaluate it.")
    if isinstance(result, (asyncio.Event, threading.Event)):
        raise TypeError("The condition returned an event, which is always true. Call is_set().")
    if (
        isinstance(result, tuple)
        and len(result) == 2
        and str(result[0]).isdigit()
        and not result[1]
    ):
        raise TypeError(
            "The condition returned a pair like py-consul's (index, data), which is always true. "
            "Test the data, with [1]."
        )
    return result


async def in_background(call: Callable[[], T]) -> T:
    """Like `asyncio.to_thread`, but a cancelled call doesn't keep the loop from closing."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(call())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return await asyncio.wrap_future(future)
