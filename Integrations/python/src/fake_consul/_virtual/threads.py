# SPDX-License-Identifier: MIT
"""The replacements that put `threading` and thread pools under the scheduler."""

from __future__ import annotations

import _thread
import copy
import itertools
import queue
import re
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Callable

from .current import current_process, current_run, current_thread
from .failures import Failure
from .locks import Lock, RLock, preempt
from .scheduler import Thread, local, origin, task_origin

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# The real default depends on the number of cores. This is its upper limit.
_DEFAULT_WORKERS = 32
_POOL_STATE = ("_work_queue", "_idle_semaphore", "_threads", "_shutdown")
_HASH = "_fake_consul_hash"

_real_init = threading.Thread.__init__
_real_join = threading.Thread.join
_real_ident = vars(threading.Thread)["ident"]
_real_pool_init = ThreadPoolExecutor.__init__
_real_submit = ThreadPoolExecutor.submit
_real_shutdown = ThreadPoolExecutor.shutdown

_numbers = itertools.count(1)


def _init(handle: threading.Thread, /, *args: Any, **options: Any) -> None:
    """Makes the default name, and the position in a set, independent of earlier tests."""
    vars(handle).setdefault(_HASH, current_run().scheduler.random.getrandbits(60))
    _real_init(handle, *args, **options)
    if not any([*args[2:3], options.get("name")]):
        handle.name = re.sub(r"\d+", str(next(_numbers)), handle.name, count=1)


def _start(handle: threading.Thread) -> None:
    if _real_ident.__get__(handle) is not None:
        raise RuntimeError("threads can only be started once")

    run, place, target = current_run(), origin(), handle.run

    def main() -> None:
        task_origin.set(place)
        try:
            target()
        except SystemExit:
            pass
        except BaseException as error:
            is_test_failure = isinstance(error, AssertionError) or not isinstance(error, Exception)
            if threading.excepthook is run.excepthook or is_test_failure:
                run.scheduler.end(Failure.raised(error, f"the thread started at {place}"))
            threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), handle)))

    run.scheduler.start(handle, main, current_process())
    preempt(current_thread(), sys._getframe())


def _start_new_thread(target: Callable[..., object], args: Any, kwargs: Any = None) -> int | None:
    handle = threading.Thread(target=target, args=args, kwargs=kwargs, daemon=True)
    handle.start()
    return handle.ident


def _join(handle: threading.Thread, timeout: float | None = None) -> None:
    thread = Thread.of(handle)
    if thread is None or thread is local.thread:
        _real_join(handle, 0)
    elif thread.is_alive:
        thread.scheduler.wait(lambda: not thread.is_alive, timeout, lambda: thread)


def _is_alive(handle: threading.Thread) -> bool:
    return (thread := Thread.of(handle)) is not None and thread.is_alive


def _ident(handle: threading.Thread) -> Any:
    thread = local.thread and Thread.of(handle)
    return thread.ident if thread else _real_ident.__get__(handle)


def _enumerate() -> list[threading.Thread]:
    main, *others = current_run().scheduler.threads_of(current_process())
    return [main.handle, *(thread.handle for thread in others if not thread.is_observer)]


# Thread pools


def _init_pool(
    pool: ThreadPoolExecutor,
    max_workers: int | None = None,
    thread_name_prefix: str = "",
    *args: Any,
    **options: Any,
) -> None:
    workers = _DEFAULT_WORKERS if max_workers is None else max_workers
    prefix = thread_name_prefix or f"ThreadPoolExecutor-{next(_numbers)}"
    _real_pool_init(pool, workers, prefix, *args, **options)
    current_process().pools[pool] = None


def _own(pool: ThreadPoolExecutor) -> ThreadPoolExecutor:
    """Gives each process a copy of a module's pool, so that it needs no thread of a dead one.

    For example, asgiref has such a pool for `sync_to_async`.
    """
    pools = current_process().pools
    if pool not in pools:
        own, empty = copy.copy(pool), ThreadPoolExecutor()
        vars(own).update({name: getattr(empty, name) for name in _POOL_STATE})
        pools[pool] = own
    return pools[pool] or pool


def _submit(pool: ThreadPoolExecutor, /, *args: Any, **options: Any) -> Future[Any]:
    job: Future[Any] = _real_submit(_own(pool), *args, **options)
    current_run().tracker.track(job, f"the job started at {origin()}", current_process())
    return job


def _shutdown(pool: ThreadPoolExecutor, /, *args: Any, **options: Any) -> None:
    _real_shutdown(_own(pool), *args, **options)


FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {
    (_thread, "allocate_lock"): Lock,
    (_thread, "start_new_thread"): _start_new_thread,
    (queue, "SimpleQueue"): queue.Queue,
    (threading, "Lock"): Lock,
    (threading, "RLock"): RLock,
    (threading, "current_thread"): lambda: current_thread().handle,
    (threading, "get_ident"): lambda: current_thread().ident,
    (threading, "get_native_id"): lambda: current_thread().ident,
    (threading, "main_thread"): lambda: _enumerate()[0],
    (threading, "enumerate"): _enumerate,
    (threading, "active_count"): lambda: len(_enumerate()),
}

METHODS: dict[tuple[type, str], Callable[..., Any]] = {
    (threading.Thread, "__init__"): _init,
    (threading.Thread, "start"): _start,
    (threading.Thread, "join"): _join,
    (threading.Thread, "is_alive"): _is_alive,
    (ThreadPoolExecutor, "__init__"): _init_pool,
    (ThreadPoolExecutor, "submit"): _submit,
    (ThreadPoolExecutor, "shutdown"): _shutdown,
}

ATTRIBUTES: dict[tuple[type, str], Any] = {
    (threading.Thread, "__hash__"): lambda self: vars(self).get(_HASH, object.__hash__(self)),
    (threading.Thread, "ident"): property(_ident),
}
