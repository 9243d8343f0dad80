# SPDX-License-Identifier: MIT
"""The standard selector event loop, in virtual time. Each process has one, on its own thread."""

from __future__ import annotations

import asyncio
import inspect
import itertools
import socket
from collections.abc import Awaitable, Generator
from contextlib import suppress
from typing import Any, Callable

from .failures import CallSite, Failure
from .network import Network
from .scheduler import SECOND, Ended, Incarnation, escape, local, task_origin
from .selector import Selector

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_MAX_CANCELLATIONS = 20


class _Future(asyncio.Future[Any]):
    """A future whose position in a set depends on the seed, and not on its memory address."""

    def __init__(self, loop: Loop) -> None:
        self.__hash = loop.next_hash()
        super().__init__(loop=loop)

    def __hash__(self) -> int:
        return self.__hash


class _Task(asyncio.Task[Any]):
    """Like `_Future`. It also tracks whether anything has looked at its exception."""

    def __init__(self, coroutine: Any, loop: Loop, **options: Any) -> None:
        self.__hash = loop.next_hash()
        self.__errors = loop.unhandled_errors
        self.__is_handled = False
        self.origin = CallSite().place or task_origin.get()

        token = task_origin.set(self.origin)
        try:
            super().__init__(coroutine, loop=loop, **options)
        finally:
            task_origin.reset(token)
        self.add_done_callback(_Task.__record_error)

    def __hash__(self) -> int:
        return self.__hash

    def __await__(self) -> Generator[Any, None, Any]:
        self.__handle()
        return super().__await__()

    def result(self) -> Any:
        self.__handle()
        return super().result()

    def exception(self) -> BaseException | None:
        self.__handle()
        return super().exception()

    def __handle(self) -> None:
        if self.done():
            self.__is_handled = True
            self.__errors.pop(self.__hash, None)

    def __record_error(self) -> None:
        if not self.__is_handled and not self.cancelled() and (error := super().exception()):
            self.__errors[self.__hash] = (error, f"the task started at {self.origin}")

    def __del__(self) -> None:
        # Nothing can await the task any more.
        if entry := self.__errors.pop(self.__hash, None):
            self.get_loop().call_exception_handler({"exception": entry[0], "subject": entry[1]})


class Loop(asyncio.SelectorEventLoop):
    def __init__(self, network: Network, process: Incarnation) -> None:
        self.process = process
        self.unhandled_errors: dict[int, tuple[BaseException, str]] = {}
        self.__scheduler = network.scheduler
        self.__numbers = itertools.count(self.__scheduler.random.getrandbits(32))
        self.__supervised: set[asyncio.Future[Any]] = set()
        self.__selector = Selector(network)
        self.__selector.ignores_real_files = True
        super().__init__(self.__selector)
        self.__selector.ignores_real_files = False

    # Running

    def run(self, main: Callable[[], Awaitable[object]], subject: str) -> None:
        """Runs the loop until the end of the run, and then cancels its tasks."""
        asyncio.set_event_loop(self)
        self.supervise(_call(main), subject)
        try:
            self.run_forever()
            self.__scheduler.end(Failure(f"{subject} stopped its event loop", "stopped"))
        except BaseException as error:
            self.__scheduler.end(Failure.raised(error, subject))

        for _ in range(_MAX_CANCELLATIONS + len(asyncio.all_tasks(self))):
            for task in asyncio.all_tasks(self):
                task.cancel()
            with suppress(SystemExit):
                self.run_forever()
            if not (stubborn := asyncio.all_tasks(self)):
                break

        self.close()
        if stubborn:
            # The garbage collector would resume their coroutines, so this frame keeps them.
            self.__scheduler.abandon_thread()

    def supervise(self, work: Awaitable[Any], subject: str) -> asyncio.Future[Any]:
        """Starts a task whose exception fails the run."""

        def finish(task: asyncio.Future[Any]) -> None:
            self.__supervised.discard(task)
            if not task.cancelled() and (error := task.exception()):
                self.__scheduler.end(Failure.raised(error, subject))

        task = asyncio.ensure_future(work, loop=self)
        self.__supervised.add(task)
        task.add_done_callback(finish)
        return task

    def waits(self) -> list[str]:
        """Returns the line of the user's code at which each task waits."""
        places = []
        for task in asyncio.all_tasks(self):
            coroutine: Any = task.get_coro()
            place = None
            while frame := getattr(coroutine, "cr_frame", None):
                place, coroutine = CallSite(frame).place or place, coroutine.cr_await
            if place:
                places.append(f"a task of {self.process.name or 'the test'} waits at {place}")
        return sorted(set(places))

    def next_hash(self) -> int:
        return hash((next(self.__numbers), 0))

    # Methods of asyncio

    def time(self) -> float:
        return self.__scheduler.monotonic_ns() / SECOND

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        self.__selector.is_woken = True
        return super().call_soon(self.__call, callback, args, context=context)

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        self.__selector.is_woken = True
        return super().call_at(when, self.__call, callback, args, context=context)

    def __call(self, callback: Callable[..., object], args: tuple[object, ...]) -> None:
        had_ended = self.__scheduler.has_ended
        callback(*args)
        self.__scheduler.check()
        if self.__scheduler.has_ended and not had_ended:
            raise Ended

    def call_soon_threadsafe(self, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        if local.thread is None:
            cure = "Real threads don't follow virtual time. Use asyncio.to_thread instead."
            self.__scheduler.end(escape("called the event loop from a real thread", cure))
        return self.call_soon(callback, *args, context=context)

    def set_debug(self, enabled: bool) -> None:
        """Debug mode rejects calls from other threads, which are safe here."""
        super().set_debug(False)

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        if self.get_task_factory():
            return super().create_task(coro, **options)
        return _Task(coro, self, **options)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        # Libraries leave errors behind in plain futures, for example when a connection is reset.
        future = context.get("future")
        if "exception" in context and (future is None or isinstance(future, asyncio.Task)):
            subject = context.get("subject", "a task" if future else "a callback")
            if self.process.state != "dead":
                self.__scheduler.end(Failure.raised(context["exception"], subject))
        elif not self.__scheduler.has_ended:
            super().call_exception_handler(context)

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        return socket.getaddrinfo(host, port, **options)

    def add_signal_handler(self, sig: Any, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Simulated processes get no signals that they could handle."""


async def _call(main: Callable[[], Awaitable[object]]) -> None:
    result = main()
    if not inspect.isawaitable(result):
        raise TypeError(f"{main!r} must be an async function.")
    await result
