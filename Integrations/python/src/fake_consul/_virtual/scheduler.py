# SPDX-License-Identifier: MIT
"""Runs real threads one at a time, and moves the clock when all of them wait."""

from __future__ import annotations

import contextvars
import math
import random
import sys
import threading
import time
import traceback
from _thread import allocate_lock
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Callable, NoReturn

from ..errors import FakeConsulError
from .failures import CallSite, Failure, users_place
from .incarnation import Incarnation
from .lockstep import Simulator

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

SECOND = 1_000_000_000

STALL_TIMEOUT = 30.0
"""The real seconds for which code may run or block without waiting for the simulation."""
MAX_TURNS_PER_INSTANT = 200_000
MAX_THREADS = 2_000

_THREAD = "_fake_consul_thread"
_MAX_TIMER_DELAY = SECOND // 1000
_WATCHDOG_INTERVAL = 0.1
_MAX_TIME_BETWEEN_CHECKS = SECOND
# A debugger may take any time, and the simulator has its own timeout.
_UNWATCHED_MODULES = ("bdb", "pydevd", "_pydevd", Simulator.__module__)

task_origin = contextvars.ContextVar("origin", default="an unknown place")
"""The place in the user's code that has started the current task or thread."""


def origin() -> str:
    """Returns the place in the user's code that has led to the current call."""
    return users_place() or task_origin.get()


class Thread:
    """A thread of the simulation, and what it waits for."""

    def __init__(
        self, scheduler: Scheduler, handle: threading.Thread, process: Incarnation, ident: int
    ) -> None:
        self.scheduler = scheduler
        self.handle = handle
        self.process = process
        self.ident = ident
        self.is_observer = False
        """True while it only evaluates a condition."""
        self.is_alive = True
        self.is_ready: Callable[[], object] = lambda: True
        self.deadline = math.inf
        self.blocker: Callable[[], Thread | None] | None = None
        """Set while it waits for a lock or a thread without a timeout. Returns whom it needs."""
        self.interrupts: deque[Callable[[], object]] = deque()
        """The signal handlers and conditions that it runs before it continues to wait."""
        self.imports: list[str] = []
        """The files that it is importing, innermost last."""
        self.turn = allocate_lock()
        self.turn.acquire()

    @staticmethod
    def of(handle: threading.Thread) -> Thread | None:
        return vars(handle).get(_THREAD)

    @contextmanager
    def observing(self) -> Iterator[None]:
        was_observer, self.is_observer = self.is_observer, True
        try:
            yield
        finally:
            self.is_observer = was_observer

    @property
    def frame(self) -> FrameType | None:
        with unsimulated():
            return sys._current_frames().get(self.handle.ident or 0)


class _Local(threading.local):
    thread: Thread | None = None


local = _Local()
"""`local.thread` is `None` outside a simulation, where all overrides act like the originals."""


@contextmanager
def unsimulated() -> Iterator[None]:
    thread, local.thread = local.thread, None
    try:
        yield
    finally:
        local.thread = thread


class Scheduler:
    """The threads and the clock of one run. The thread that starts to wait picks the next one.

    No thread is ever unwound. When its process dies or the run ends, it just gets no further turn.
    """

    def __init__(
        self, seed: int, step: Callable[[int], None], before_wait: Callable[[], None]
    ) -> None:
        self.now = 0
        """Nanoseconds since the start of the run."""
        self.threads: list[Thread] = []
        """The living threads, oldest first."""
        self.checks: list[Callable[[], None]] = []
        self.alarms: dict[Callable[[], None], int] = {}
        """The functions that end the run, each with the last instant before it is called."""
        self.is_checking = False
        self.has_ended = False
        self.failure: Failure | None = None
        self._turns = 0
        """The number of times that anything but an observer may have changed something."""
        self._seed = seed
        self._random = random.Random(seed)
        self._seeded_at = 0
        self._check_phase = random.Random(f"checks {seed}").randrange(_MAX_TIME_BETWEEN_CHECKS)
        self._step = step
        self._before_wait = before_wait
        self._thread_count = 0
        self._running: Thread | None = None
        self._delegated: tuple[Iterable[Callable[[], None]], Thread] | None = None
        """The checks that the test's thread must perform, and the thread that waits for that."""
        self._turns_left = MAX_TURNS_PER_INSTANT
        self._is_picking = False
        self._error: BaseException | None = None
        self._done = allocate_lock()
        self._done.acquire()

    # Time

    def set_time(self, now: int) -> None:
        if now > self.now:
            self.now = now
            self._turns_left = MAX_TURNS_PER_INSTANT

    @property
    def random(self) -> random.Random:
        """Starts anew at each instant, or leaving out one fault would shift all later choices."""
        if self._seeded_at != self.now:
            self._seeded_at = self.now
            self._random.seed(self._seed << 64 | self.now)
        return self._random

    # Threads

    def start(
        self, handle: threading.Thread, target: Callable[[], None], process: Incarnation
    ) -> Thread:
        """Starts a real thread, which runs `target` instead of its own `run` when it has a turn."""
        if len(self.threads) >= MAX_THREADS:
            message = f"the code at {origin()} started a thread beside {MAX_THREADS} others"
            self.end(Failure(message, "too many threads", lists_tasks=True))

        self._thread_count += 1
        thread = Thread(self, handle, process, self._thread_count)

        def run() -> None:
            thread.turn.acquire()
            del handle.run
            local.thread = thread
            try:
                target()
            except BaseException as error:
                self.abort(error)
            self._exit(thread)

        vars(handle).update({"run": run, _THREAD: thread})
        with unsimulated():
            threading.Thread.start(handle)
        self.threads.append(thread)
        return thread

    def threads_of(self, process: Incarnation) -> list[Thread]:
        return [thread for thread in self.threads if thread.process is process]

    @contextmanager
    def inside(self, process: Incarnation) -> Iterator[None]:
        """Makes the calling thread a part of another process. It must not wait meanwhile."""
        thread = local.thread
        assert thread
        own, was_checking = thread.process, self.is_checking
        own.context.switch_to(process.context)
        thread.process, self.is_checking = process, True
        try:
            yield
        finally:
            thread.process, self.is_checking = own, was_checking
            process.context.switch_to(own.context)

    def kill(self, process: Incarnation) -> None:
        for thread in self.threads_of(process):
            thread.is_alive = False
            self.threads.remove(thread)

    def wait(
        self,
        is_ready: Callable[[], object],
        timeout: float | None = None,
        blocker: Callable[[], Thread | None] | None = None,
    ) -> bool:
        """Blocks the calling thread in virtual time. Returns false after `timeout` seconds."""
        thread = local.thread
        assert thread
        if self.is_checking:
            raise FakeConsulError(
                "A function for always(), sometimes() or observe() must not sleep or send a "
                "request. Read your code's state, or sim.committed."
            )

        self.count_turn()
        deadline = math.inf
        if timeout is not None and timeout < math.inf:
            delay = self.random.randrange(1_000, _MAX_TIMER_DELAY)
            deadline, blocker = self.now + math.ceil(max(timeout, 0) * SECOND) + delay, None

        self._before_wait()
        while True:
            thread.is_ready, thread.deadline, thread.blocker = is_ready, deadline, blocker
            if blocker:
                self._detect_deadlock(thread)
            self._switch(thread, self._pick())
            thread.blocker = None
            if not thread.interrupts:
                return bool(is_ready())
            thread.interrupts.popleft()()

    def sleep(self, seconds: float) -> None:
        self.wait(lambda: False, seconds)

    def wait_for_change(self) -> None:
        """Blocks an observer until another thread has run, or the simulator has made a step."""
        seen = self._turns
        self.wait(lambda: self._turns > seen)

    def can_preempt(self, thread: Thread) -> bool:
        """Returns true if another thread of its process could run in the place of this one."""
        if self._is_picking or self.is_checking or thread.is_observer:
            return False
        return any(
            other.process is thread.process and other is not thread and not other.is_observer
            for other in self.threads
        )

    def preempt(self, thread: Thread) -> None:
        """Lets the seed pick between the calling thread and the others that are ready."""
        thread.is_ready = lambda: True
        if (successor := self._pick_ready()) and successor is not thread:
            self.check()
            self._switch(thread, successor)

    def count_turn(self) -> None:
        """Fails the run if the code keeps running although the clock stands still."""
        self._turns_left -= 1
        if local.thread and not local.thread.is_observer:
            self._turns += 1
        if self._turns_left > 0 and not self.has_ended:
            return

        message = (
            f"tasks ran {MAX_TURNS_PER_INSTANT} times without waiting for the clock or a response, "
            "so no time can pass. Look for a loop around asyncio.sleep(0), and give it a delay."
        )
        self.end(Failure(message, "busy loop", lists_tasks=True))

    def _detect_deadlock(self, thread: Thread) -> None:
        other = thread
        for _ in self.threads:
            if not (needed := other.blocker and not other.is_ready() and other.blocker()):
                return
            if needed is thread:
                self.end(DEADLOCK)
            other = needed

    def _exit(self, thread: Thread) -> None:
        self._turns += 1
        thread.is_alive = False
        self.threads.remove(thread)
        successor = self._pick()
        local.thread = None
        self._resume(successor)

    def _switch(self, thread: Thread, successor: Thread) -> None:
        while successor is not thread:
            self._resume(successor)
            thread.turn.acquire()
            if not self._delegated:
                return
            (checks, successor), self._delegated = self._delegated, None
            self._check_as_test(checks)

    def _resume(self, thread: Thread) -> None:
        if self._running:
            self._running.process.context.switch_to(thread.process.context)
        self._running = thread
        thread.turn.release()

    def _pick(self) -> Thread:
        """Moves the clock until a thread can run."""
        self._is_picking = True
        self.check()
        while not (successor := self._pick_ready()):
            alarm, limit = min(self.alarms.items(), key=lambda entry: entry[1])
            if limit <= self.now:
                self._check_as_test([alarm])
            deadlines = [thread.deadline for thread in self.threads if thread.process.is_running]
            self._advance(int(min([limit, *deadlines])))
            self.check()

        self._is_picking = False
        return successor

    def _pick_ready(self) -> Thread | None:
        """An observer runs only if no other thread can."""
        ready = [
            t
            for t in self.threads
            if t.process.is_running and (t.deadline <= self.now or t.interrupts or t.is_ready())
        ]
        if len(ready) > 1:
            ready = [thread for thread in ready if not thread.is_observer] or ready[:1]
        return self.random.choice(ready) if len(ready) > 1 else next(iter(ready), None)

    def _advance(self, deadline: int) -> None:
        self._turns += 1
        # A condition may depend on the clock, as that of a lease does. The seed picks the moments,
        # which lets a range of seeds find shorter violations.
        if self.checks or any(thread.is_observer for thread in self.threads):
            limit = self.now + _MAX_TIME_BETWEEN_CHECKS
            if deadline > limit:
                deadline = limit - (self.now + self._check_phase) % _MAX_TIME_BETWEEN_CHECKS

        try:
            self._step(deadline)
        except Exception as error:
            self.abort(error)

    def check(self) -> None:
        """Evaluates the invariants."""
        if self.checks and not self.is_checking:
            self._check_as_test(self.checks)

    def _check_as_test(self, checks: Iterable[Callable[[], None]]) -> None:
        """Uses the test's thread, because objects such as SQLite connections belong to a thread."""
        assert local.thread
        if local.thread is not (test := self.threads[0]):
            self._delegated = checks, local.thread
            return self._switch(local.thread, test)

        self.is_checking = True
        try:
            for check in checks:
                check()
        except BaseException as error:
            self.end(Failure.raised(error, "a condition"))
        self.is_checking = False

    # Ending

    def end(self, failure: Failure | None) -> NoReturn:
        """Ends the run, and blocks the calling thread for good. Only the first failure counts."""
        self._finish(failure)
        never = allocate_lock()
        while True:
            never.acquire()

    def _finish(self, failure: Failure | None) -> None:
        if not self.has_ended:
            self.has_ended, self.failure = True, failure
            self._done.release()

    def abort(self, error: BaseException) -> NoReturn:
        """Ends the whole test with an error that is not a failure of the code under test."""
        self._error = error
        self.end(None)

    def reject(self, action: str, advice: str) -> NoReturn:
        """Ends the run, because the caller is about to leave the simulation."""
        self.end(escape(action, advice))

    def run(self) -> None:
        """Runs the threads until the end. The caller only watches that they make progress."""
        self._resume(test := self.threads[0])
        self._watch()
        if self._running:
            self._running.process.context.switch_to(test.process.context)
        if self._error:
            raise self._error

    def _watch(self) -> None:
        seen, position, cpu_time, stalled = self._turns, None, time.process_time(), 0.0
        while not self._done.acquire(timeout=_WATCHDOG_INTERVAL):
            last_cpu_time, cpu_time = cpu_time, time.process_time()
            if seen != self._turns:
                seen, stalled = self._turns, 0
                continue

            # Code that moves is charged its CPU time, so that a busy machine is not a stall.
            last_position, position = position, self._position()
            stalled += _WATCHDOG_INTERVAL if position == last_position else cpu_time - last_cpu_time
            if stalled >= STALL_TIMEOUT:
                self._report_stall()
                stalled = 0

    def _position(self) -> object:
        # Keeping the frame itself would delay the finalizers of its variables.
        frame = self._running and self._running.frame
        return frame and (frame.f_code, frame.f_lasti)

    def _report_stall(self) -> None:
        frame = self._running.frame if self._running else None
        modules = (entry.f_globals.get("__name__", "") for entry, _ in traceback.walk_stack(frame))
        if any(name.startswith(_UNWATCHED_MODULES) for name in modules):
            return

        advice = "Look for a loop that never waits, or a C extension that does its own I/O."
        action = f"ran or blocked for {STALL_TIMEOUT:g} real seconds in seed {self._seed}"
        self._finish(escape(action, advice, CallSite(frame)))


DEADLOCK = Failure("deadlock: threads wait for each other", "deadlock", lists_tasks=True)


def escape(action: str, advice: str, site: CallSite | None = None) -> Failure:
    """Returns the failure for code that uses something outside the simulation."""
    site = site or CallSite()
    place = site.with_libraries(task_origin.get())
    return Failure(f"the code at {place} {action}.\n{advice}", None, site.traceback)
