# SPDX-License-Identifier: MIT
"""The standard selector event loop, in virtual time."""

from __future__ import annotations

import asyncio
import itertools
import signal
import socket
from collections.abc import Awaitable
from contextlib import closing
from typing import Any, Callable

from .current import current_process, current_run
from .failures import CallSite, Failure
from .scheduler import SECOND, escape, local, origin, task_origin
from .selector import Selector
from .tracking import Tracked

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class _Future(asyncio.Future[Any]):
    """A future whose position in a set depends on the seed, and not on its memory address."""

    def __init__(self, loop: Loop) -> None:
        self.__hash = loop.next_hash()
        super().__init__(loop=loop)

    def __hash__(self) -> int:
        return self.__hash


class _Task(Tracked, asyncio.Task[Any]):
    """A task with a hash like that of `_Future`."""

    def __init__(self, coroutine: Any, loop: Loop, **options: Any) -> None:
        self.__hash = loop.next_hash()
        super().__init__(coroutine, loop=loop, **options)

    def __hash__(self) -> int:
        return self.__hash


class Loop(asyncio.SelectorEventLoop):
    def __init__(self, selector: object = None) -> None:
        run = current_run()
        self.process = current_process()
        self.__tracker = run.tracker
        self.__timers = (0, 0)  # The latest instant at which timers were set, and their number.
        self.__scheduler = run.scheduler
        self.__numbers = itertools.count(self.__scheduler.random.getrandbits(32))
        self.__supervised: dict[asyncio.Future[Any], str] = {}
        self.__signals: set[int] = set()
        self.__selector = Selector(run.network)
        super().__init__(self.__selector)
        run.loops.append(self)

    def supervise(self, work: Awaitable[Any], subject: str) -> asyncio.Future[Any]:
        """Starts a task whose exception fails the run."""
        task = asyncio.ensure_future(work, loop=self)
        self.__supervised[task] = subject
        task.add_done_callback(self.__finish)
        return task

    def __finish(self, task: asyncio.Future[Any]) -> None:
        if failure := _failure(task, self.__supervised.pop(task, "a task")):
            self.__scheduler.end(failure)

    def unreported_failures(self) -> list[Failure]:
        """Returns the failures of supervised tasks whose callbacks have not run yet."""
        return [found for item in self.__supervised.items() if (found := _failure(*item))]

    def waits(self) -> list[str]:
        """Returns the line at which each task waits."""
        places = []
        for task in asyncio.all_tasks(self):
            coroutine: Any = task.get_coro()
            stack = []
            while frame := getattr(coroutine, "cr_frame", None):
                stack.append(frame)
                coroutine = coroutine.cr_await
            if stack and (place := CallSite(stack=stack[::-1]).with_libraries()):
                places.append(f"a task of {self.process.name or 'the test'} waits at {place}")
        return sorted(set(places))

    def next_hash(self) -> int:
        return hash((next(self.__numbers), 0))

    # Methods of asyncio

    def time(self) -> float:
        return (self.__scheduler.now - self.process.booted_at) / SECOND

    def call_soon(self, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        self.__selector.is_woken = True
        return super().call_soon(self.__call, callback, args, context=context)

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        self.__selector.is_woken = True
        return super().call_at(when, self.__call, callback, args, context=context)

    def call_later(self, delay: float, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        # A real clock moves between two calls, so timers with the same delay fire in order.
        instant, count = self.__timers
        count = count + 1 if instant == self.__scheduler.now else 0
        self.__timers = (self.__scheduler.now, count)
        return self.call_at(self.time() + delay + count / SECOND, callback, *args, context=context)

    def __call(self, callback: Callable[..., object], args: tuple[object, ...]) -> None:
        callback(*args)
        self.__scheduler.check()

    def call_soon_threadsafe(self, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        if local.thread is None and not self.__scheduler.has_ended:
            advice = (
                "The threads of a C extension don't follow virtual time. Replace it with a fake."
            )
            self.__scheduler.end(escape("called the event loop from a real thread", advice))
        return self.call_soon(callback, *args, context=context)

    def set_debug(self, enabled: bool) -> None:
        """Debug mode rejects calls from other threads, which are safe here."""
        super().set_debug(False)

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        if factory := self.get_task_factory():
            if factory is not getattr(asyncio, "eager_task_factory", None):
                advice = "It would hide the exceptions of tasks. Don't set it in this test."
                self.__scheduler.reject("used a task factory", advice)
            options.setdefault("eager_start", True)

        place = origin()
        token = task_origin.set(place)
        try:
            task = _Task(coro, self, **options)
        finally:
            task_origin.reset(token)
        self.__tracker.track(task, f"the task started at {place}", self.process)
        return task

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if self.__scheduler.has_ended:
            return

        # Libraries leave errors behind in plain futures, for example when a connection is reset.
        future = context.get("future")
        error = context.get("exception")
        has_failed = error is not None and not isinstance(error, asyncio.CancelledError)
        if has_failed and (future is None or isinstance(future, asyncio.Task)):
            subject = "a task" if future else "a callback"
            self.__scheduler.end(Failure.raised(context["exception"], subject))
        super().call_exception_handler(context)

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        if current_run().network.needs_dns(host):
            return await super().getaddrinfo(host, port, **options)
        return socket.getaddrinfo(host, port, **options)

    def add_signal_handler(self, sig: Any, callback: Any, *args: Any) -> None:  # type: ignore[override]
        try:
            signal.signal(sig, lambda *_: self.call_soon(callback, *args))
        except (ValueError, OSError) as error:
            raise RuntimeError(str(error)) from None
        self.__signals.add(sig)

    def remove_signal_handler(self, sig: int) -> bool:
        if sig not in self.__signals:
            return False
        self.__signals.remove(sig)
        signal.signal(sig, signal.default_int_handler if sig == signal.SIGINT else signal.SIG_DFL)
        return True

    def close(self) -> None:
        if not self.is_closed():
            super().close()
            current_run().loops.remove(self)
        for sig in list(self.__signals):
            self.remove_signal_handler(sig)


def run_on_new_loop(work: Awaitable[Any]) -> Any:
    with closing(Loop()) as loop:
        return loop.run_until_complete(work)


def _failure(task: asyncio.Future[Any], subject: str) -> Failure | None:
    try:
        if task.done():
            task.result()
    except asyncio.CancelledError as error:
        # A task also ends as cancelled if it has only awaited something that was cancelled.
        if not getattr(task, "was_cancel_requested", True):
            return Failure.raised(error, subject)
    except SystemExit:
        pass  # It also ends the loop.
    except BaseException as error:
        return Failure.raised(error, subject)
    return None
