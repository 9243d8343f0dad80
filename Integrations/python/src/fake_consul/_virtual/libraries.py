# SPDX-License-Identifier: MIT
"""The replacements for those parts of common libraries that would start threads."""

from __future__ import annotations

import asyncio
from contextvars import ContextVar
from importlib import import_module
from importlib.util import find_spec
from typing import Any, Callable

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_loop: ContextVar[asyncio.AbstractEventLoop] = ContextVar("loop")


def functions() -> dict[tuple[Any, str], Callable[..., Any]]:
    found: dict[tuple[Any, str], Callable[..., Any]] = {}
    if find_spec("aiodns") and find_spec("aiohttp"):
        # aiohttp then uses c-ares by default, which has its own thread and sockets.
        aiohttp = import_module("aiohttp")
        found[aiohttp, "AsyncResolver"] = lambda *_, **__: aiohttp.ThreadedResolver()
    if find_spec("anyio"):
        # FastAPI runs synchronous endpoints and dependencies with this.
        found[import_module("anyio.to_thread"), "run_sync"] = _run_sync
        found[import_module("anyio.from_thread"), "run"] = _await_on_loop
        found[import_module("anyio.from_thread"), "run_sync"] = _call_on_loop
    return found


async def _run_sync(call: Any, *args: Any, limiter: Any = None, **options: Any) -> Any:
    anyio = import_module("anyio")
    is_cancellable = options.get("abandon_on_cancel") or options.get("cancellable")
    _loop.set(asyncio.get_running_loop())
    async with limiter or anyio.to_thread.current_default_thread_limiter():
        with anyio.CancelScope(shield=not is_cancellable):
            return await asyncio.to_thread(call, *args)


def _await_on_loop(call: Any, *args: Any, **_: Any) -> Any:
    async def run() -> Any:
        return await call(*args)

    return asyncio.run_coroutine_threadsafe(run(), _loop.get()).result()


def _call_on_loop(call: Any, *args: Any, **_: Any) -> Any:
    async def run() -> Any:
        return call(*args)

    return _await_on_loop(run)
