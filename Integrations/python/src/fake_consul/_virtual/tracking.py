# SPDX-License-Identifier: MIT
"""Finds the exceptions of background work that nothing has looked at."""

from __future__ import annotations

import asyncio
import concurrent.futures
import itertools
from collections.abc import Generator, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any
from weakref import WeakValueDictionary, ref

from .._waiting import running_loop
from .failures import Failure
from .incarnation import Incarnation
from .scheduler import SECOND, Scheduler, local

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

if TYPE_CHECKING:
    _AnyFuture = asyncio.Future[Any]
else:
    _AnyFuture = object

# The seconds for which code may wait for other results before it looks at a failed one.
GRACE_PERIOD = 60


class Tracker:
    """The tracked futures of a run."""

    def __init__(self, scheduler: Scheduler) -> None:
        self.scheduler = scheduler
        self.body: asyncio.Task[Any] | None = None
        self._futures: WeakValueDictionary[int, Tracked] = WeakValueDictionary()
        self._numbers = itertools.count()

    def track(self, future: Any, subject: str, process: Incarnation) -> None:
        creator = _current_task()
        future.start_tracking(
            self.scheduler, subject, process, None if creator is self.body else creator
        )
        self._futures[next(self._numbers)] = future

    def first_failure(self, *, with_grace: bool) -> Failure | None:
        futures = (f for f in self._futures.values() if not (with_grace and f.may_be_awaited()))
        return next(filter(None, (future.failure() for future in futures)), None)

    def grace_periods(self) -> Iterator[float]:
        """Yields seconds to wait, until it is clear whether the code looks at its exceptions."""
        pending = [ref(future) for future in list(self._futures.values()) if future.is_undecided()]
        for _ in range(GRACE_PERIOD):
            if not any(future and future.is_undecided() for future in (f() for f in pending)):
                return
            yield 1


def _current_task() -> asyncio.Task[Any] | None:
    return asyncio.current_task() if running_loop() else None


class Tracked(_AnyFuture):
    """Fails the run if its exception is dropped, or still unseen when it is cancelled."""

    __slots__ = ()

    __scheduler: Scheduler | None = None
    __done_at: int | None = None
    __is_seen = False
    __has_callbacks = False
    __is_collected = False
    was_cancel_requested = False

    def start_tracking(
        self,
        scheduler: Scheduler,
        subject: str,
        process: Incarnation,
        creator: asyncio.Task[Any] | None,
    ) -> None:
        self.__scheduler, self.__subject, self.__process = scheduler, subject, process
        self.__creator = ref(creator) if creator else lambda: None
        super().add_done_callback(Tracked.__record_time)

    def __now(self) -> int:
        assert self.__scheduler
        return self.__process.running_time(self.__scheduler.now)

    def __record_time(self) -> None:
        self.__done_at = self.__now()

    def __age(self) -> int:
        return 0 if self.__done_at is None else self.__now() - self.__done_at

    def failure(self) -> Failure | None:
        """Returns the failure for an exception that nothing has looked at so far."""
        if not self.__scheduler or self.__is_seen or not self.done() or self.cancelled():
            return None

        error = super().exception()
        if error is None or isinstance(error, asyncio.CancelledError):
            return None
        if isinstance(error, SystemExit) and self.__process.may_exit:
            return None
        failure = Failure.raised(error, self.__subject)
        return replace(failure, message=failure.message + "\nNothing has awaited its result.")

    def may_be_awaited(self) -> bool:
        """Returns true if `gather`, a thread or the task that has started it may just be busy."""
        if self.__age() >= GRACE_PERIOD * SECOND:
            return False
        if self.__has_callbacks and self.__done_at is None:
            return True
        creator = self.__creator()
        return self.__is_collected or isinstance(self, Job) or bool(creator and not creator.done())

    def is_undecided(self) -> bool:
        return not self.__process.is_dead and self.may_be_awaited() and bool(self.failure())

    def __report(self) -> None:
        if self.__scheduler and not self.__scheduler.has_ended and (failure := self.failure()):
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
            self.__is_collected = True
        super().add_done_callback(callback, **options)

    def cancel(self, *args: Any, **options: Any) -> bool:
        self.was_cancel_requested = True
        if self.__age() > 0 and not self.may_be_awaited():
            # The caller assumes that the task is still working, and may discard its result.
            self.__report()
        self.mark_as_seen()
        return super().cancel(*args, **options)

    def __del__(self) -> None:
        self.__report()


class Relay(Tracked, asyncio.Future[Any]):
    """Stands for a future that asyncio has created, and whose class is therefore not tracked."""

    def __init__(self, source: asyncio.Future[Any]) -> None:
        self.__source = source
        super().__init__(loop=source.get_loop())
        source.add_done_callback(self.__follow)
        self.__follow(source)

    def __hash__(self) -> int:
        return hash(self.__source)

    def __follow(self, source: asyncio.Future[Any]) -> None:
        if self.done() or not source.done():
            return
        if source.cancelled():
            super().cancel()
        elif (error := source.exception()) is not None:
            self.set_exception(error)
        else:
            self.set_result(source.result())

    def cancel(self, *args: Any, **options: Any) -> bool:
        if self.__source.done():
            return super().cancel(*args, **options)

        # `gather` only ends when its tasks have ended.
        self.was_cancel_requested = True
        is_accepted = self.__source.cancel(*args, **options)
        self.__follow(self.__source)
        return is_accepted


class Job(Tracked, concurrent.futures.Future[Any]):  # type: ignore[misc, override]
    """The future of a thread. Its position in a set depends on the seed."""

    __await__ = None  # type: ignore[assignment]

    def __init__(self) -> None:
        assert local.thread
        self.__hash = local.thread.scheduler.random.getrandbits(60)
        super().__init__()

    def __hash__(self) -> int:
        return self.__hash


def new_future(kind: type, *_: Any, **__: Any) -> Any:
    """Replaces `concurrent.futures.Future.__new__`."""
    return object.__new__(Job if local.thread and kind is concurrent.futures.Future else kind)
