# SPDX-License-Identifier: MIT
"""Replaces clocks, randomness, sockets and locks during a test, for its own threads only."""

from __future__ import annotations

import _thread
import asyncio
import concurrent.futures
import gc
import os
import platform
import queue
import random
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import uuid
import warnings
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from multiprocessing.process import BaseProcess
from types import FunctionType, ModuleType
from typing import Any, Callable, Union
from unittest import mock
from weakref import WeakKeyDictionary

from . import libraries, sockets, threads
from .failures import is_users_file
from .network import CURE
from .run import current_process, current_run
from .scheduler import SECOND, local, origin
from .tracking import Job

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_real_lock, _real_reentrant_lock = threading.Lock, threading.RLock
_real_load_certificates = ssl.SSLContext.load_verify_locations
_real_gather, _real_run_threadsafe = asyncio.gather, asyncio.run_coroutine_threadsafe
_real_wrap_future = asyncio.wrap_future
_real_jobs_as_completed = concurrent.futures.as_completed
_real_seed = random.Random.seed
_real_as_completed = asyncio.as_completed

# The interpreter's own locks, such as those of imports, must stay real.
_UNTOUCHED_MODULES = ("_thread", __name__.rpartition(".")[0])


class _Function:
    """Like a built-in function, and unlike a Python one, it doesn't become a method in a class."""

    def __init__(self, real: Any, virtual: Callable[..., Any]) -> None:
        self.__wrapped__ = real
        self.__name__ = getattr(real, "__name__", "")
        self._virtual = virtual

    def __call__(self, /, *args: Any, **options: Any) -> Any:
        return (self._virtual if local.thread else self.__wrapped__)(*args, **options)

    # Some of the originals are classes.

    def __instancecheck__(self, value: object) -> bool:
        return isinstance(value, self.__wrapped__) or type(value) is self._virtual

    def __or__(self, other: Any) -> Any:
        return Union[self.__wrapped__, other]

    __ror__ = __or__

    def __getitem__(self, parameters: Any) -> Any:
        return self.__wrapped__[parameters]

    def __mro_entries__(self, bases: Any) -> tuple[Any]:
        return (self.__wrapped__,)


def _method(real: Callable[..., Any], virtual: Callable[..., Any]) -> Callable[..., Any]:
    def method(*args: Any, **options: Any) -> Any:
        return (virtual if local.thread else real)(*args, **options)

    return method


def _rejected(action: str, cure: str) -> Callable[..., Any]:
    return lambda *_, **__: current_run().scheduler.reject(action, cure)


def _monotonic_ns() -> int:
    return current_run().scheduler.monotonic_ns()


def _monotonic() -> float:
    return _monotonic_ns() / SECOND


def _clock_gettime_ns(clock: int) -> int:
    return time.time_ns() if clock == time.CLOCK_REALTIME else _monotonic_ns()


def _exit(status: int) -> None:
    if exit := current_process().exit:
        exit(status, "")
    sys.exit(status)


def _sleep(seconds: float) -> None:
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    current_run().scheduler.sleep(seconds)


def _seed(generator: random.Random, a: Any = None, version: int = 2) -> None:
    _real_seed(generator, current_run().entropy.getrandbits(64) if a is None else a, version)


def _as_completed(fs: Iterable[Any], **options: Any) -> Any:
    # The original starts coroutines in the order of their memory addresses.
    return _real_as_completed([asyncio.ensure_future(f) for f in dict.fromkeys(fs)], **options)


def _jobs_as_completed(fs: Iterable[Any], timeout: float | None = None) -> Any:
    # Like `map`, a loop over the results may stop at the first exception.
    for job in (jobs := list(fs)):
        if isinstance(job, Job):
            job.mark_as_seen()
    return _real_jobs_as_completed(jobs, timeout)


def _gather(*work: Any, **options: Any) -> Any:
    return _tracked(_real_gather(*work, **options))


def _run_threadsafe(coro: Any, loop: Any) -> Any:
    with mock.patch("concurrent.futures.Future", Job):
        return _tracked(_real_run_threadsafe(coro, loop))


def _wrap_future(future: Any, **options: Any) -> Any:
    wrapper = _real_wrap_future(future, **options)
    if not isinstance(future, Job):
        return wrapper

    future.mark_as_seen()
    return _tracked(wrapper)


def _tracked(future: Any) -> Any:
    # The future takes over the exceptions of its tasks or its job.
    current_run().tracker.track(future, f"the work started at {origin()}", current_process())
    return future


_postponed: WeakKeyDictionary[ssl.SSLContext, list[str | None]] = WeakKeyDictionary()


def _load_certificates(
    context: ssl.SSLContext, cafile: Any = None, *args: Any, **named: Any
) -> None:
    """HTTP clients load all CA certificates even for plain HTTP, which takes as long as a run."""
    if cafile and os.path.isfile(cafile) and not any((*args, *named.values())):
        _postpone(context, cafile)
    else:
        _real_load_certificates(context, cafile, *args, **named)


def _postpone(context: ssl.SSLContext, cafile: str | None = None) -> None:
    _postponed.setdefault(context, []).append(cafile)


def _complete_surviving_contexts() -> None:
    while _postponed:
        context, files = _postponed.popitem()
        for file in files:
            with suppress(OSError):
                context.load_verify_locations(file) if file else context.set_default_verify_paths()


_subprocess = _rejected(
    "started a subprocess", "It would not follow virtual time. Replace it with a fake."
)
_signal = _rejected("sent a signal", "To kill a simulated process, use sim.faults.crash.")
_tls = _rejected("used TLS, which is not simulated", "Connect with http:// in this test. " + CURE)

_FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {
    (time, "monotonic"): _monotonic,
    (time, "monotonic_ns"): _monotonic_ns,
    (time, "perf_counter"): _monotonic,
    (time, "perf_counter_ns"): _monotonic_ns,
    (time, "clock_gettime"): lambda clock: _clock_gettime_ns(clock) / SECOND,
    (time, "clock_gettime_ns"): _clock_gettime_ns,
    (time, "sleep"): _sleep,
    (os, "urandom"): lambda size: current_run().entropy.randbytes(size),
    (random, "seed"): lambda *args, **named: random.setstate(_seeded_state(*args, **named)),
    (asyncio, "as_completed"): _as_completed,
    (asyncio, "gather"): _gather,
    (asyncio, "run_coroutine_threadsafe"): _run_threadsafe,
    (asyncio, "wrap_future"): _wrap_future,
    (concurrent.futures, "as_completed"): _jobs_as_completed,
    (queue, "SimpleQueue"): queue.Queue,
    (platform, "node"): lambda: current_process().node,
    (uuid, "getnode"): lambda: int.from_bytes(socket.inet_aton(sockets.own_host()), "big"),
    (os, "kill"): _signal,
    (os, "_exit"): _exit,
    (signal, "raise_signal"): _signal,
    (signal, "signal"): lambda number, handler: signal.SIG_DFL,
    (_thread, "allocate_lock"): lambda: threads.Lock(_real_lock()),
    (threading, "Lock"): lambda: threads.Lock(_real_lock()),
    (threading, "RLock"): lambda: threads.Lock(_real_reentrant_lock()),
    (asyncio, "new_event_loop"): _rejected(
        "created another event loop", "Await the coroutine, or run it with sim.process."
    ),
    **{(os, name): _subprocess for name in ("system", "fork", "posix_spawn", "posix_spawnp")},
    **sockets.FUNCTIONS,
}

_METHODS: dict[tuple[type, str], Callable[..., Any]] = {
    (random.Random, "seed"): _seed,
    (threading.Thread, "start"): _rejected(
        "started a thread",
        "It would not follow virtual time. Use asyncio.to_thread or a task instead.",
    ),
    (subprocess.Popen, "__init__"): _subprocess,
    (BaseProcess, "start"): _subprocess,
    (ProcessPoolExecutor, "submit"): _subprocess,
    (asyncio.BaseEventLoop, "subprocess_exec"): _subprocess,
    (asyncio.BaseEventLoop, "subprocess_shell"): _subprocess,
    (ssl.SSLContext, "load_verify_locations"): _load_certificates,
    (ssl.SSLContext, "set_default_verify_paths"): _postpone,
    (ssl.SSLContext, "wrap_socket"): _tls,
    (ssl.SSLContext, "wrap_bio"): _tls,
    (ssl.SSLSocket, "send"): _tls,
    **{(socket.socket, method.__name__): method for method in sockets.METHODS},
    **{(ThreadPoolExecutor, name): method for name, method in threads.METHODS.items()},
}


def _seeded_state(a: Any = None, version: int = 2) -> Any:
    generator = random.Random(0)
    generator.seed(a, version)
    return generator.getstate()


def _is_fake(value: Any) -> bool:
    """Returns true if a fixture has already replaced the function."""
    if isinstance(value, FunctionType):
        return is_users_file(value.__code__.co_filename)
    return isinstance(value, mock.NonCallableMock)


@contextmanager
def installed(inherited: Mapping[str, str]) -> Iterator[None]:
    """`inherited` is the environment of the user's shell, which may point to a real Consul."""
    with ExitStack() as stack:
        stack.callback(_complete_surviving_contexts)
        for (owner, name), virtual in _METHODS.items():
            if not _is_fake(real := getattr(owner, name)):
                stack.enter_context(mock.patch.object(owner, name, _method(real, virtual)))

        table = {**_FUNCTIONS, **libraries.functions()}
        functions = [_Function(getattr(*key), virtual) for key, virtual in table.items()]
        functions = [function for function in functions if not _is_fake(function.__wrapped__)]
        stack.callback(_replace_everywhere, {id(f): f.__wrapped__ for f in functions})
        _replace_everywhere({id(f.__wrapped__): f for f in functions})

        stack.enter_context(mock.patch.dict(os.environ))
        for name, value in inherited.items():
            redirects = name.startswith("CONSUL_HTTP_") or name.lower().endswith("_proxy")
            if redirects and os.environ.get(name) == value:
                del os.environ[name]

        # Killed processes, and the end of each run, leave sessions and sockets open.
        stack.enter_context(warnings.catch_warnings())
        warnings.simplefilter("ignore", ResourceWarning)

        # Finalizers close sockets, so the scheduler decides when garbage is collected.
        stack.callback(gc.enable if gc.isenabled() else gc.disable)
        gc.disable()
        gc.freeze()

        stack.callback(random.setstate, random.getstate())
        yield


def _replace_everywhere(replacements: dict[int, Any]) -> None:
    """Replaces objects by their IDs in all modules, classes, closures and default arguments.

    This also covers `from time import monotonic`, and `def f(clock=time.monotonic)`.
    """
    ids = replacements.keys()
    gc.unfreeze()
    for holder in gc.get_objects():
        kind = type(holder)
        if kind is FunctionType:
            if (defaults := holder.__defaults__) and not ids.isdisjoint(map(id, defaults)):
                holder.__defaults__ = tuple(replacements.get(id(v), v) for v in defaults)
            if (named := holder.__kwdefaults__) and not ids.isdisjoint(map(id, named.values())):
                holder.__kwdefaults__ = {k: replacements.get(id(v), v) for k, v in named.items()}
            for name, cell in zip(holder.__code__.co_freevars, holder.__closure__ or ()):
                with suppress(ValueError):  # The cell is empty.
                    if id(cell.cell_contents) in ids and name != "__class__":
                        cell.cell_contents = replacements[id(cell.cell_contents)]
        elif issubclass(kind, type) or kind is ModuleType and not _is_untouched(holder):
            for name, value in list(vars(holder).items()):
                if id(value) in ids:
                    setattr(holder, name, replacements[id(value)])
                elif type(value) is staticmethod and id(value.__func__) in ids:
                    setattr(holder, name, staticmethod(replacements[id(value.__func__)]))


def _is_untouched(module: ModuleType) -> bool:
    return str(vars(module).get("__name__")).startswith(_UNTOUCHED_MODULES)
