# SPDX-License-Identifier: MIT
"""Thread pools and locks that block in virtual time."""

from __future__ import annotations

from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import Any, Callable
from weakref import WeakKeyDictionary

from .run import current_process, current_run
from .scheduler import Ended, Incarnation, local, origin, task_origin
from .tracking import Job

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# The real default depends on the number of cores. This is its upper limit.
_DEFAULT_WORKERS = 32

_real_init = ThreadPoolExecutor.__init__


class Lock:
    """Wraps a real lock or reentrant lock. Conditions, events and queues are built on these."""

    def __init__(self, real: Any) -> None:
        self._real = real
        self._releases = 0

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if local.thread is None or not blocking or timeout == 0:
            return bool(self._real.acquire(blocking, timeout))

        scheduler = local.thread.scheduler
        start = scheduler.now
        while not self._real.acquire(False):
            left = None if timeout < 0 else timeout - (scheduler.now - start) / 1e9
            if not scheduler.wait(partial(self._was_released, self._releases), left):
                return False
        return True

    def release(self) -> None:
        self._real.release()
        self._releases += 1

    def _was_released(self, releases: int) -> bool:
        return self._releases > releases

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self.release()

    def __getattr__(self, name: str) -> Any:
        # A condition releases a reentrant lock through methods of the real one. The method that
        # acquires it again takes the saved state, and must not block for real.
        attribute = getattr(object.__getattribute__(self, "_real"), name)

        def call(*args: Any) -> Any:
            if args:
                self.acquire()
                self._real.release()
            self._releases += 1
            return attribute(*args)

        return call


class _Pool:
    """The jobs of a `ThreadPoolExecutor`. Its threads belong to the process that submits them."""

    def __init__(
        self,
        max_workers: int | None = None,
        thread_name_prefix: str = "",
        initializer: Callable[..., object] | None = None,
        initargs: tuple[object, ...] = (),
    ) -> None:
        self._max_workers = max_workers or _DEFAULT_WORKERS
        self._initializer = initializer and partial(initializer, *initargs)
        self._jobs: WeakKeyDictionary[Incarnation, _Jobs] = WeakKeyDictionary()
        self._is_shut_down = False

    def submit(self, call: Callable[[], object]) -> Future[Any]:
        if self._is_shut_down:
            raise RuntimeError("cannot schedule new futures after shutdown")

        future = Job()
        place = origin()
        current_run().tracker.track(future, f"the job started at {place}", current_process())
        jobs = self._jobs.setdefault(current_process(), _Jobs())
        jobs.waiting.append((future, call, place))
        if jobs.workers < min(self._max_workers, jobs.running + len(jobs.waiting)):
            jobs.workers += 1
            current_run().scheduler.start(partial(self._work, jobs), current_process())
        return future

    def _work(self, jobs: _Jobs) -> None:
        scheduler = current_run().scheduler
        if self._initializer:
            self._initializer()
        while scheduler.wait(lambda: jobs.waiting or self._is_shut_down) and jobs.waiting:
            jobs.run_next()

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        self._is_shut_down = True
        jobs = self._jobs.setdefault(current_process(), _Jobs())
        while cancel_futures and jobs.waiting:
            jobs.waiting.popleft()[0].cancel()
        if wait:
            current_run().scheduler.wait(lambda: not jobs.waiting and not jobs.running)


class _Jobs:
    def __init__(self) -> None:
        self.waiting: deque[tuple[Future[Any], Callable[[], object], str]] = deque()
        self.running = 0
        self.workers = 0

    def run_next(self) -> None:
        future, call, place = self.waiting.popleft()
        if not future.set_running_or_notify_cancel():
            return

        task_origin.set(place)
        self.running += 1
        try:
            result = call()
        except Ended:
            raise
        except BaseException as error:
            future.set_exception(error)
        else:
            future.set_result(result)
        self.running -= 1


_pools: WeakKeyDictionary[ThreadPoolExecutor, _Pool] = WeakKeyDictionary()


def _pool(executor: ThreadPoolExecutor) -> _Pool:
    if executor not in _pools:
        current_run().scheduler.reject(
            "used a thread pool that was created before the test",
            "Its threads are real. Create it in the test, or use asyncio.to_thread.",
        )
    return _pools[executor]


def _init(executor: ThreadPoolExecutor, /, *args: Any, **options: Any) -> None:
    _real_init(executor, *args, **options)
    _pools[executor] = _Pool(*args, **options)


def _submit(executor: ThreadPoolExecutor, call: Any, /, *args: Any, **options: Any) -> Future[Any]:
    return _pool(executor).submit(partial(call, *args, **options))


def _shutdown(executor: ThreadPoolExecutor, /, *args: Any, **options: Any) -> None:
    _pool(executor).shutdown(*args, **options)


METHODS: dict[str, Callable[..., Any]] = {
    "__init__": _init,
    "submit": _submit,
    "shutdown": _shutdown,
}
