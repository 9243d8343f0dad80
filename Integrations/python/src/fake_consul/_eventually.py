# SPDX-License-Identifier: MIT
"""Waits in virtual time until a condition is true."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Callable

from ._conditions import Condition
from ._virtual.current import current_thread
from ._virtual.failures import Failure
from ._virtual.loop import run_on_new_loop
from ._virtual.run import Run
from ._virtual.scheduler import SECOND, Thread

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_POLL_INTERVAL = 0.1


class Eventually:
    """One call of `Simulation.eventually`. It calls `alarm` after `limit` virtual seconds."""

    def __init__(
        self, run: Run, condition: Condition, limit: float, alarm: Callable[[], None]
    ) -> None:
        self._run = run
        self._scheduler = run.scheduler
        self._condition = condition
        self._limit = limit
        self._alarm = alarm
        self._has_blocked = False
        """True once the condition has taken virtual time, for example to send a request."""

    def blocking(self) -> None:
        with self._deadline():
            with current_thread().observing():
                self._scheduler.wait(lambda: True)
                result = self._observe(self._evaluate)
            if result is not True:
                run_on_new_loop(self._poll(result))

    async def on_loop(self) -> None:
        with self._deadline():
            if (result := self._evaluate()) is False:
                result = await self._start_observer()
            await self._poll(result)

    @contextmanager
    def _deadline(self) -> Iterator[None]:
        self._scheduler.alarms[self._alarm] = self._scheduler.now + round(self._limit * SECOND)
        try:
            yield
        finally:
            self._scheduler.alarms.pop(self._alarm, None)

    async def _poll(self, result: object) -> None:
        while not await self._condition.finish(result):
            await asyncio.sleep(_POLL_INTERVAL)
            result = self._evaluate()

    def _observe(self, evaluate: Callable[[], object]) -> object:
        """Returns the first result that is true or awaitable."""
        while True:
            start = self._scheduler.now
            if (result := evaluate()) is not False:
                return result
            if self._scheduler.now > start:
                self._scheduler.sleep(_POLL_INTERVAL)
            else:
                self._scheduler.wait_for_change()

    def _start_observer(self) -> asyncio.Future[object]:
        """Another thread waits for changes, because a synchronous call may block this loop."""
        caller, found = current_thread(), asyncio.get_running_loop().create_future()

        def observe() -> None:
            result = self._observe(lambda: found.done() or self._evaluate_on(caller))
            if result is True:
                self._scheduler.alarms.pop(self._alarm, None)
            if not found.done():
                found.set_result(result)

        self._run.start_thread(observe, caller.process, "the condition").is_observer = True
        return found

    def _evaluate_on(self, thread: Thread) -> object:
        if self._has_blocked:  # It would keep the thread's tasks from running.
            return self._evaluate()

        results = []

        def evaluate() -> None:
            with thread.observing():
                results.append(self._evaluate())

        thread.interrupts.append(evaluate)
        self._scheduler.wait(lambda: results)
        return results[0]

    def _evaluate(self) -> object:
        start = self._scheduler.now
        try:
            result = self._condition.start()
        except BaseException as error:
            self._scheduler.end(Failure.raised(error, "a condition"))
        self._has_blocked |= self._scheduler.now > start
        return result
