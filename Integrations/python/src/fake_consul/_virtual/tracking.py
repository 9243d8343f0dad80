# SPDX-License-Identifier: MIT
"""Finds the exceptions of background work that nothing has looked at."""

from __future__ import annotations

import asyncio
import concurrent.futures
import itertools
from collections.abc import Generator
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Any
from weakref import WeakValueDictionary

from .failures import Failure
from .scheduler import SECOND, Incarnation, Scheduler

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

if TYPE_CHECKING:
    _AnyFuture = asyncio.Future[Any]
else:
    _AnyFuture = object

# How long `gather` or `wait` may keep an exception while it waits for other tasks.
_MAX_COLLECTION_TIME = 60 * SECOND


class Tracker:
    """The tracked futures of a run."""

    def __init__(self, scheduler: Scheduler) -> None:
        self.scheduler = scheduler
        self._futures: WeakValueDictionary[int, Tracked] = WeakValueDictionary()
        self._numbers = itertools.count()

    def track(self, future: Any, subject: str, process: Incarnation) -> None:
        """Tracks a `Job`, or a future of asyncio whose class is written in Python."""
        if not isinstance(future, Tracked):
            future.__class__ = _tracked_subclass(future.__class__)
        future.start_tracking(self.scheduler, subject, process)
        self._futures[next(self._numbers)] = future

    def first_failure(self) -> Failure | None:
        failures = (future.failure_at_end() for future in self._futures.values())
        return next(filter(None, failures), None)


@cache
def _tracked_subclass(base: Any) -> type:
    return type(base.__name__, (Tracked, base), {})


class Tracked(_AnyFuture):
    """Fails the run if its exception is dropped, or still unseen when it is cancelled."""

    __slots__ = ()

    __scheduler: Scheduler | None = None
    __done_at: int | None = None
    __is_seen = False
    __has_callbacks = False
    __is_collected = False
    was_cancel_requested = False

    def start_tracking(self, scheduler: Scheduler, subject: str, process: Incarnation) -> None:
        self.__scheduler, self.__subject, self.__process = scheduler, subject, process
        super().add_done_callback(Tracked.__record_time)

    def __record_time(self) -> None:
        assert self.__scheduler
        self.__done_at = self.__scheduler.now

    def __age(self) -> int:
        assert self.__scheduler
        return 0 if self.__done_at is None else self.__scheduler.now - self.__done_at

    def __failure(self) -> Failure | None:
        if not self.__scheduler or self.__is_seen or not self.done() or self.cancelled():
            return None

        error = super().exception()
        if error is None or isinstance(error, asyncio.CancelledError):
            return None
        failure = Failure.raised(error, self.__subject)
        return replace(failure, message=failure.message + "\nNothing has awaited its result.")

    def failure_at_end(self) -> Failure | None:
        if self.__has_callbacks and self.__done_at is None:
            return None
        if self.__is_collected:
            if self.__process.state != "running" or self.__age() < _MAX_COLLECTION_TIME:
                return None
        return self.__failure()

    def __report(self) -> None:
        if self.__scheduler and not self.__scheduler.has_ended and (failure := self.__failure()):
            self.__scheduler.end(failure)

    def mark_as_seen(self) -> None:
        # A thread's future blocks until its result, or until its caller gives up on purpose.
        self.__is_seen = self.done() or not isinstance(self, asyncio.Future)

    # Methods of futures

    def __await__(self) -> Generator[Any, None, Any]:
        self.mark_as_seen()
        return super().__await__()

    def result(self, *args: Any, **options: Any) -> Any:
        self.mark_as_seen()
        return super().result(*args, **options)

    def exception(self, *args: Any, **options: Any) -> BaseException | None:
        self.mark_as_seen()
        return super().exception(*args, **options)

    def add_done_callback(self, callback: Any, /, **options: Any) -> None:
        self.__has_callbacks = True
        if str(getattr(callback, "__module__", "")).startswith("asyncio."):
            self.__is_collected = isinstance(self, asyncio.Future)
        super().add_done_callback(callback, **options)

    def cancel(self, *args: Any, **options: Any) -> bool:
        self.was_cancel_requested = True
        if not isinstance(self, asyncio.Future):
            self.mark_as_seen()
        elif self.__done_at is not None and self.__age() > 0 and not self.__is_collected:
            # The caller assumes that the task is still working, and may discard its result.
            self.__report()
        return super().cancel(*args, **options)

    def __del__(self) -> None:
        self.__report()


class Job(Tracked, concurrent.futures.Future[Any]):  # type: ignore[misc, override]
    """The future of a thread."""

    __await__ = None  # type: ignore[assignment]
