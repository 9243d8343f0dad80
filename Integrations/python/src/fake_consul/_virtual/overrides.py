# SPDX-License-Identifier: MIT
"""Replaces clocks, randomness, sockets, threads and signals for the threads of a simulation."""

from __future__ import annotations

import asyncio
import concurrent.futures
import ctypes.util
import gc
import multiprocessing
import os
import platform
import queue
import random
import signal
import socket
import ssl
import sys
import threading
import time
import uuid
import warnings
from collections.abc import Iterable, Mapping
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from multiprocessing import synchronize
from multiprocessing.process import BaseProcess
from types import BuiltinMethodType
from typing import Any, Callable, Union

from .. import _environment
from . import (
    audit,
    descriptors,
    imports,
    libraries,
    names,
    processes,
    references,
    selector,
    sockets,
    threads,
)
from .current import current_process, current_run, rejection
from .failures import is_users_function
from .locks import Lock, RLock
from .loop import Loop
from .scheduler import SECOND, local, origin, unsimulated
from .tracking import Job, Relay, new_future

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_real_run_forever = asyncio.BaseEventLoop.run_forever
_real_load_certificates = ssl.SSLContext.load_verify_locations
_real_gather, _real_run_threadsafe = asyncio.gather, asyncio.run_coroutine_threadsafe
_real_wrap_future = asyncio.wrap_future
_real_jobs_as_completed = concurrent.futures.as_completed
_real_seed = random.Random.seed
_real_as_completed = asyncio.as_completed
_real_init_semaphore: Callable[..., None] = synchronize.SemLock.__init__


class _Function:
    """Like a built-in function, and unlike a Python one, it doesn't become a method in a class."""

    def __init__(self, real: Any, virtual: Callable[..., Any]) -> None:
        self.__wrapped__ = real
        self.__name__ = getattr(real, "__name__", "")
        self._virtual = virtual

    def __call__(self, /, *args: Any, **options: Any) -> Any:
        return (self._virtual if local.thread else self.__wrapped__)(*args, **options)

    def __repr__(self) -> str:
        return repr(self.__wrapped__)

    # Some of the originals are classes.

    def __instancecheck__(self, value: object) -> bool:
        return isinstance(value, self.__wrapped__) or type(value) is self._virtual

    def __subclasscheck__(self, kind: type) -> bool:
        return issubclass(kind, self.__wrapped__)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "__wrapped__"), name)

    def __deepcopy__(self, memo: object) -> _Function:
        return self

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


def _monotonic_ns() -> int:
    return current_run().scheduler.now - current_process().booted_at


def _monotonic() -> float:
    return _monotonic_ns() / SECOND


def _clock_gettime_ns(clock: int) -> int:
    return time.time_ns() if clock == time.CLOCK_REALTIME else _monotonic_ns()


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
    return _tracked(Relay(_real_gather(*work, **options)))


def _run_threadsafe(coro: Any, loop: Any) -> Any:
    return _tracked(_real_run_threadsafe(coro, loop))


def _run_forever(loop: asyncio.BaseEventLoop) -> None:
    if not isinstance(loop, Loop):
        current_run().scheduler.reject(
            "ran an event loop that is from before the test, or of a class of its own",
            "Use asyncio.run, or import the module that creates the loop inside the test.",
        )
    _real_run_forever(loop)


def _wrap_future(future: Any, **options: Any) -> Any:
    wrapper = _real_wrap_future(future, **options)
    if not isinstance(future, Job):
        return wrapper

    future.mark_as_seen()
    return _tracked(Relay(wrapper))


def _tracked(future: Any) -> Any:
    # The future takes over the exceptions of its tasks or its job.
    current_run().tracker.track(future, f"the work started at {origin()}", current_process())
    return future


def _load_certificates(
    context: ssl.SSLContext, cafile: Any = None, *args: Any, **named: Any
) -> None:
    """HTTP clients load all CA certificates even for plain HTTP, which takes as long as a run."""
    if not (cafile and os.path.isfile(cafile)) or any((*args, *named.values())):
        _real_load_certificates(context, cafile, *args, **named)


def _find_library(name: str) -> str | None:
    """Libraries call this when they are imported. It starts a subprocess."""
    with unsimulated():
        return ctypes.util.find_library(name)


def _init_semaphore(*args: Any, ctx: object) -> None:
    """With the other start methods, even a `ThreadPool` would start a subprocess for cleanup."""
    _real_init_semaphore(*args, ctx=multiprocessing.get_context("fork"))


_shared_wait = rejection(
    "waited for an event or a condition of multiprocessing", "Use those of threading in this test."
)
_sigwait = rejection("waited for a blocked signal", "Use signal.signal in this test.")
_alarm = rejection("set a timer that sends a signal", "Use a threading.Timer or a timeout.")
_tls = rejection("used TLS, which is not simulated", "Connect with http:// in this test.")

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
    (platform, "node"): lambda: current_process().node,
    (uuid, "getnode"): lambda: int.from_bytes(socket.inet_aton(sockets.own_host()), "big"),
    (signal, "alarm"): _alarm,
    (signal, "setitimer"): _alarm,
    (asyncio, "SelectorEventLoop"): Loop,
    **{
        (signal, name): _sigwait
        for name in ("sigwait", "sigwaitinfo", "sigtimedwait")
        if hasattr(signal, name)
    },
    (ctypes.util, "find_library"): _find_library,
    **descriptors.FUNCTIONS,
    **processes.FUNCTIONS,
    **names.FUNCTIONS,
    **selector.FUNCTIONS,
    **sockets.FUNCTIONS,
    **threads.FUNCTIONS,
}

with suppress(ImportError):  # Python can be built without SQLite.
    from . import sqlite

    _FUNCTIONS.update(sqlite.FUNCTIONS)

_METHODS: dict[tuple[type, str], Callable[..., Any]] = {
    (random.Random, "seed"): _seed,
    (asyncio.BaseEventLoop, "run_forever"): _run_forever,
    (BaseProcess, "start"): audit.reject_subprocess,
    (ProcessPoolExecutor, "submit"): audit.reject_subprocess,
    (synchronize.Condition, "wait"): _shared_wait,
    (synchronize.SemLock, "__init__"): _init_semaphore,
    (ssl.SSLContext, "load_verify_locations"): _load_certificates,
    (ssl.SSLContext, "set_default_verify_paths"): lambda context: None,
    (ssl.SSLContext, "wrap_socket"): _tls,
    (ssl.SSLContext, "wrap_bio"): _tls,
    (ssl.SSLSocket, "send"): _tls,
    **{(socket.socket, method.__name__): method for method in sockets.METHODS},
    **processes.METHODS,
    **threads.METHODS,
}

# Unlike the others, these replacements also handle the calls from outside a simulation.
_ATTRIBUTES = {
    (concurrent.futures.Future, "__new__"): staticmethod(new_future),
    **threads.ATTRIBUTES,
}


def _copy_queue(old: queue.SimpleQueue[Any]) -> queue.Queue[Any]:
    new: queue.Queue[Any] = queue.Queue()
    while not old.empty():
        new.put(old.get())
    return new


def _seeded_state(a: Any = None, version: int = 2) -> Any:
    generator = random.Random(0)
    generator.seed(a, version)
    return generator.getstate()


def _is_fake(value: Any) -> bool:
    """Returns true if a fixture has already replaced the function."""
    return is_users_function(value) or type(value).__module__ == "unittest.mock"


def install(inherited: Mapping[str, str]) -> None:
    """Changes this interpreter for good.

    `inherited` is the environment of the user's shell, which may point to a real Consul.
    """
    # Finalizers close sockets, so the run decides when garbage is collected.
    gc.disable()
    # Killed processes leave sessions and sockets open.
    warnings.simplefilter("ignore", ResourceWarning)

    # Libraries put this into their user agent. Only the first call starts a subprocess.
    platform.platform()

    # The cluster of a fixture is outside the simulation.
    for simulation in _environment.exported():
        _environment.withdraw(simulation)
    for name, value in inherited.items():
        redirects = name.startswith("CONSUL_") or name.lower().endswith("_proxy")
        if redirects and os.environ.get(name) == value:
            del os.environ[name]

    libraries.preload()
    _replace_references(_FUNCTIONS)
    for (owner, name), virtual in _METHODS.items():
        if not _is_fake(real := getattr(owner, name)):
            setattr(owner, name, _method(real, virtual))
    for (owner, name), attribute in _ATTRIBUTES.items():
        setattr(owner, name, attribute)
    imports.install()
    sys.addaudithook(audit.hook)
    gc.freeze()


def _replace_references(functions: Mapping[tuple[Any, str], Callable[..., Any]]) -> None:
    """Replaces these functions, and all existing objects on which a thread would really block."""
    gc.unfreeze()
    # For example, pycares has a global queue, and loguru holds a global lock while a sink blocks.
    queues = [each for each in gc.get_objects() if type(each) is queue.SimpleQueue]
    new: dict[int, Any] = {id(old): _copy_queue(old) for old in queues}

    wrappers = {type(threading.Lock()): Lock, type(threading.RLock()): RLock}
    holders = references.all_objects(wrappers)
    new.update({id(old): wrappers[type(old)](old) for old in holders if type(old) in wrappers})
    # A condition keeps the methods of its lock.
    for old in holders:
        if type(old) is BuiltinMethodType and id(old.__self__) in new:
            new[id(old)] = getattr(new[id(old.__self__)], old.__name__, old)

    for key, virtual in functions.items():
        if not _is_fake(real := getattr(*key)):
            new[id(real)] = _Function(real, virtual)
    references.replace(holders, new)
