# SPDX-License-Identifier: MIT
"""Keeps waits from hiding a fault from asyncio code."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import Future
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
