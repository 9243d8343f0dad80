# SPDX-License-Identifier: MIT
"""Locks that block in virtual time. Conditions, events, semaphores and queues are built on them."""

from __future__ import annotations

import _imp
import _thread
import sys
from types import FrameType
from typing import Any

from .failures import is_runtime_file
from .incarnation import Incarnation
from .scheduler import Thread, local

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# Computation takes no virtual time. Without a delay, threads that wake up microseconds apart could
# never race.
_DELAY_PROBABILITY = 1 / 8

# A run must not depend on the log level, on code coverage, or on what an earlier test has imported.
_NOT_PREEMPTED = ("importlib._bootstrap", "logging", "coverage.sysmon")

_real_lock: Any = _thread.allocate_lock
_real_reentrant_lock: Any = _thread.RLock


def _simulated_thread() -> Thread | None:
    """Returns `None` for an invariant too. It can't wait, so it ignores the threads' locks."""
    thread = local.thread
    return thread if thread and not thread.scheduler.is_checking else None


def preempt(thread: Thread, caller: FrameType) -> None:
    """Lets the seed switch to another thread, or delay this one by up to a millisecond."""
    scheduler = thread.scheduler
    if not scheduler.can_preempt(thread) or caller.f_globals.get("__name__") in _NOT_PREEMPTED:
        return
    if thread.imports and (not thread.process.program or is_runtime_file(thread.imports[-1])):
        return
    if _imp.lock_held():  # An import hook runs, and another import would really block.
        return

    may_delay = not is_runtime_file(caller.f_code.co_filename)
    if may_delay and scheduler.random.random() < _DELAY_PROBABILITY:
        scheduler.sleep(0)
    else:
        scheduler.preempt(thread)


class _Hold:
    def __init__(self, thread: Thread, is_scoped: bool) -> None:
        self.thread = thread
        self.is_scoped = is_scoped
        """True in a `with` block. Otherwise, the lock may be a signal that another thread gives."""
        self.count = 1


class Lock:
    """A lock with a separate state for each process, because real processes share no modules.

    Only a lock that the test itself has created has one state. Other threads use the real lock.
    """

    _IS_REENTRANT = False

    def __init__(self, real: Any = None) -> None:
        self._real = real or (_real_reentrant_lock if self._IS_REENTRANT else _real_lock)()
        self._holds: dict[Incarnation | None, _Hold] = {}
        thread = local.thread
        self._is_shared = bool(thread and not thread.process.name and not thread.imports)

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        return self._acquire(blocking, timeout, is_scoped=False)

    def __enter__(self) -> bool:
        return self._acquire(True, -1, is_scoped=True)

    def __exit__(self, *_: object) -> None:
        self.release()

    def _key(self, thread: Thread) -> Incarnation | None:
        return None if self._is_shared else thread.process

    def _acquire(self, blocking: bool, timeout: float, is_scoped: bool) -> bool:
        thread = _simulated_thread()
        # The real lock also raises the errors for invalid arguments.
        if not thread or timeout != -1 and (timeout < 0 or not blocking):
            return bool(self._real.acquire(blocking, timeout))

        holds, key = self._holds, self._key(thread)
        if key not in holds or holds[key].thread is not thread:
            preempt(thread, sys._getframe(2))
        elif self._IS_REENTRANT or (thread.is_observer and is_scoped and holds[key].is_scoped):
            # A condition of the test may have interrupted its thread inside the `with` block.
            holds[key].count += 1
            return True

        def holder() -> Thread | None:
            hold = holds[key]
            return hold.thread if hold.is_scoped or self._IS_REENTRANT else None

        if key in holds:
            limit = None if timeout < 0 else timeout
            may_wait = blocking and timeout != 0
            if not (may_wait and thread.scheduler.wait(lambda: key not in holds, limit, holder)):
                return False

        holds[key] = _Hold(thread, is_scoped)
        return True

    def release(self) -> None:
        if not (thread := _simulated_thread()):
            self._real.release()
        elif self._holds:
            # A condition wakes a waiter by releasing its lock, even from another process.
            key = self._key(thread)
            self._release(key if key in self._holds else next(iter(self._holds)))
        elif self._real.locked():
            thread.scheduler.reject(
                "woke a thread that was started before the test",
                "Such a thread is not part of the simulation. Start it in the test.",
            )
        else:
            raise RuntimeError("release unlocked lock")

    def _release(self, key: Incarnation | None) -> None:
        self._holds[key].count -= 1
        if not self._holds[key].count:
            del self._holds[key]

    def locked(self) -> bool:
        if not local.thread:
            return bool(self._real.locked())
        thread = _simulated_thread()
        return self._key(thread) in self._holds if thread else bool(self._holds)

    def _at_fork_reinit(self) -> None:
        self._real._at_fork_reinit()


class RLock(Lock):
    _IS_REENTRANT = True

    def release(self) -> None:
        if not (thread := _simulated_thread()):
            self._real.release()
            return
        if not self._is_owned():
            raise RuntimeError("cannot release un-acquired lock")
        self._release(self._key(thread))

    # `threading.Condition` calls these on a reentrant lock.

    def _is_owned(self) -> bool:
        if not (thread := _simulated_thread()):
            return bool(self._real._is_owned())
        hold = self._holds.get(self._key(thread))
        return hold is not None and hold.thread is thread

    def _release_save(self) -> Any:
        thread = _simulated_thread()
        return self._holds.pop(self._key(thread)) if thread else self._real._release_save()

    def _acquire_restore(self, saved: Any) -> None:
        if thread := _simulated_thread():
            self.acquire()
            self._holds[self._key(thread)] = saved
        else:
            self._real._acquire_restore(saved)
