# SPDX-License-Identifier: MIT
"""The standard selector event loop, in virtual time. Each process has one, on its own thread."""

from __future__ import annotations

import asyncio
import inspect
import itertools
import socket
from collections.abc import Awaitable
from contextlib import suppress
from dataclasses import replace
from typing import Any, Callable

from ..errors import FakeConsulError
from .failures import CallSite, Failure
from .network import Network
from .scheduler import SECOND, Ended, Incarnation, escape, local, origin, task_origin
from .selector import Selector
from .tracking import Tracked, Tracker

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_MAX_CANCELLATIONS = 20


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
    def __init__(self, network: Network, tracker: Tracker, process: Incarnation) -> None:
        self.process = process
        self.__tracker = tracker
        self.__timers = (0, 0)  # The latest instant at which timers were set, and their number.
        self.__scheduler = network.scheduler
        self.__numbers = itertools.count(self.__scheduler.random.getrandbits(32))
        self.__supervised: dict[asyncio.Future[Any], str] = {}
        self.__selector = Selector(network)
        self.__selector.ignores_real_files = True
        super().__init__(self.__selector)
        self.__selector.ignores_real_files = False

    # Running

    def run(self, main: Callable[[], Awaitable[object]], subject: str) -> None:
        """Runs the loop until the end of the run, and then cancels its tasks."""
        asyncio.set_event_loop(self)
        try:
            if self.process.exit:
                self.process.exit(*_exit_status(self.__run_until_exit(main)))
            else:
                self.supervise(_call(main), subject)
                self.run_forever()
            self.__scheduler.end(Failure(f"{subject} stopped its event loop", "stopped"))
        except BaseException as error:
            failure = Failure.raised(error, subject)
            if isinstance(error, SystemExit) and self.process.name:
                cure = '\nTo let it exit, pass restart="always" to sim.process.'
                failure = replace(failure, message=failure.message + cure)
            self.__scheduler.end(failure)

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

    def __run_until_exit(self, main: Callable[[], Awaitable[object]]) -> BaseException | None:
        """Acts like `asyncio.run`, and returns the exception that has ended the program."""
        cause = self.__complete(self.create_task(_call(main)))
        if tasks := list(asyncio.all_tasks(self)):
            for task in tasks:
                task.cancel()
            cleanup = asyncio.gather(*tasks, return_exceptions=True)
            while not cleanup.done():
                self.__complete(cleanup)
            _raise_test_failure(cleanup.result())
        return cause

    def __complete(self, future: asyncio.Future[Any]) -> BaseException | None:
        try:
            self.run_until_complete(future)
        except (Exception, SystemExit, asyncio.CancelledError) as error:
            if self.__scheduler.has_ended:
                raise
            _raise_test_failure([error])
            return error
        return None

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

    def call_later(self, delay: float, callback: Any, *args: Any, context: Any = None) -> Any:  # type: ignore[override]
        # A real clock moves between two calls, so timers with the same delay fire in order.
        instant, count = self.__timers
        count = count + 1 if instant == self.__scheduler.now else 0
        self.__timers = (self.__scheduler.now, count)
        return self.call_at(self.time() + delay + count / SECOND, callback, *args, context=context)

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
        if factory := self.get_task_factory():
            if factory is not getattr(asyncio, "eager_task_factory", None):
                cure = "It would hide the exceptions of tasks. Don't set it in this test."
                self.__scheduler.reject("used a task factory", cure)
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
        # Libraries leave errors behind in plain futures, for example when a connection is reset.
        future = context.get("future")
        error = context.get("exception")
        has_failed = error is not None and not isinstance(error, asyncio.CancelledError)
        if has_failed and (future is None or isinstance(future, asyncio.Task)):
            subject = "a task" if future else "a callback"
            self.__scheduler.end(Failure.raised(context["exception"], subject))
        elif not self.__scheduler.has_ended:
            super().call_exception_handler(context)

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        return socket.getaddrinfo(host, port, **options)

    def add_signal_handler(self, sig: Any, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Simulated processes get no signals that they could handle."""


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


def _raise_test_failure(results: list[Any]) -> None:
    """Raises a failed assertion or a misuse of `sim`, even if it has caused another exception."""
    errors = [result for result in results if isinstance(result, BaseException)]
    for error in errors:
        if isinstance(error, (AssertionError, FakeConsulError, _NotAsync)):
            raise error
        related = (error.__cause__, error.__context__, *getattr(error, "exceptions", ()))
        errors += [e for e in related if isinstance(e, BaseException) and e not in errors]


def _exit_status(cause: BaseException | None) -> tuple[int, str]:
    if cause is None:
        return 0, ""
    if isinstance(cause, SystemExit) and (cause.code is None or isinstance(cause.code, int)):
        return cause.code or 0, ""
    return 1, Failure.raised(cause, "it").message


class _NotAsync(TypeError):
    """A mistake in the test, which must not count as an exit of the process."""


async def _call(main: Callable[[], Awaitable[object]]) -> None:
    result = main()
    if not inspect.isawaitable(result):
        raise _NotAsync(f"{main!r} must be an async function.")
    await result
