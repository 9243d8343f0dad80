# SPDX-License-Identifier: MIT
"""Keeps waits from hiding a fault from asyncio code."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Coroutine
from concurrent.futures import Future
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Callable, TypeVar

from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

T = TypeVar("T")

if TYPE_CHECKING:
    from typing_extensions import ParamSpec

    P = ParamSpec("P")


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def require_no_loop(method: str) -> None:
    """Raises if a blocking call to this method would stop an event loop."""
    if running_loop():
        raise blocks_loop(method)


def blocks_loop(method: str) -> FakeConsulError:
    return FakeConsulError(
        f"{method}() would block the running event loop, so your tasks would miss what happens "
        f"meanwhile. Use `await {method}_async(...)`."
    )


def async_form(function: Callable[P, T]) -> Callable[P, Coroutine[Any, Any, T]]:
    """Returns a coroutine function that calls a blocking function on another thread."""

    @wraps(function)
    async def call(*arguments: P.args, **keywords: P.kwargs) -> T:
        return await in_background(partial(function, *arguments, **keywords))

    call.__name__ += "_async"
    # The pytest plugin recognizes this name in the warning about a missing `await`.
    call.__qualname__ = f"fake_consul.{function.__qualname__}_async"
    call.__doc__ = f"Like `{function.__name__}`, but lets other asyncio tasks run."
    return call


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
