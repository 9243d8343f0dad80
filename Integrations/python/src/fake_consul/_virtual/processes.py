# SPDX-License-Identifier: MIT
"""The life of a simulated process: its main function, environment, signals and exit."""

from __future__ import annotations

import _thread
import asyncio
import atexit
import errno
import inspect
import os
import signal
import sys
import threading
import traceback
from collections.abc import Awaitable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Callable, NoReturn

from ..errors import FakeConsulError
from .current import current_process, current_run, current_thread
from .endpoint import os_error
from .failures import Failure, is_users_function
from .incarnation import Incarnation
from .loop import Loop

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_IGNORED_BY_DEFAULT = (signal.SIGCHLD, signal.SIGCONT, signal.SIGPIPE, signal.SIGWINCH)
# Their exit handlers would clean up after all processes.
_INTERPRETER_MODULES = ("weakref", "logging", "multiprocessing.util")

_UNAME = os.uname()

_real_getsignal = signal.getsignal


def run_main(main: Callable[[], object]) -> NoReturn:
    """Runs a program as the interpreter would. A process that must not exit outlives its `main`."""
    process, scheduler = current_process(), current_run().scheduler
    cause = None
    try:
        if inspect.isawaitable(result := main()):
            _run_async(result, process)
        scheduler.wait(lambda: process.may_exit, blocker=lambda: None)
    except BaseException as error:
        _accept_exit(cause := error)
        if process.program:
            _print_error(error)

    try:
        _finalize(process)
    except BaseException as error:
        _accept_exit(cause := error)

    if cause is None:
        _exit(0)
    if isinstance(cause, SystemExit) and (cause.code is None or isinstance(cause.code, int)):
        _exit(cause.code or 0)
    _exit(1, Failure.raised(cause, "it").message + _missing_file_advice(cause))


def _run_async(main: Awaitable[object], process: Incarnation) -> None:
    """Acts like `asyncio.run`, but a failure ends the run before any cleanup."""
    asyncio.set_event_loop(loop := Loop())
    try:
        loop.run_until_complete(main)
        if not process.may_exit:
            loop.run_forever()
        if not process.may_exit:
            current_run().scheduler.end(Failure(f"{process} stopped its event loop", "stopped"))
    except BaseException as error:
        _accept_exit(error)
        raise
    finally:
        if tasks := list(asyncio.all_tasks(loop)):
            for task in tasks:
                task.cancel()
            for result in loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True)):
                if isinstance(result, BaseException):
                    _accept_exit(result)


def _print_error(error: BaseException) -> None:
    with suppress(Exception):  # The program may have closed or replaced the stream.
        if not isinstance(error, SystemExit):
            traceback.print_exception(type(error), error, error.__traceback__)
        elif error.code is not None and not isinstance(error.code, int):
            print(error.code, file=sys.stderr)


def _finalize(process: Incarnation) -> None:
    for pool in list(process.pools):
        pool.shutdown()
    current_thread().is_alive = False  # Other threads may be waiting for that.
    while others := [thread for thread in threading.enumerate()[1:] if not thread.daemon]:
        others[0].join()

    while process.exit_handlers:
        try:
            process.exit_handlers.pop()()
        except Exception as error:
            _accept_exit(error)


def _accept_exit(cause: BaseException) -> None:
    """Fails the run if the process must not exit, or if a failed assertion has led to the exit."""
    process, scheduler = current_process(), current_run().scheduler
    if not process.may_exit:
        failure = Failure.raised(cause, str(process))
        advice = _missing_file_advice(cause)
        if isinstance(cause, SystemExit) and process.name:
            advice = '\nTo let it exit, pass restart="always" to sim.process.'
        scheduler.end(replace(failure, message=failure.message + advice))

    errors = [cause]
    for error in errors:
        is_ordinary = isinstance(
            error, (Exception, SystemExit, KeyboardInterrupt, GeneratorExit, asyncio.CancelledError)
        )
        members = getattr(error, "exceptions", ())
        # `pytest.fail` raises no `Exception`.
        if isinstance(error, (AssertionError, FakeConsulError)) or not (is_ordinary or members):
            scheduler.end(Failure.raised(error, str(process)))
        related = (error.__cause__, error.__context__, *members)
        errors += [e for e in related if isinstance(e, BaseException) and e not in errors]


def _missing_file_advice(error: BaseException) -> str:
    path = error.filename if isinstance(error, FileNotFoundError) else None
    if current_process().program and isinstance(path, str) and not os.path.isabs(path):
        return "\nIt started in process.folder, which is empty at first. Copy its files there."
    return ""


def _exit(status: int, reason: str = "") -> NoReturn:
    try:
        sys.exit(status)
    except SystemExit as error:
        _accept_exit(error)
    current_run().change("exit", name=current_process().name, status=status % 256, reason=reason)
    raise AssertionError("A dead process has got a turn.")


def _register_exit_handler(handler: Callable[..., object], /, *args: Any, **options: Any) -> Any:
    if getattr(handler, "__module__", None) not in _INTERPRETER_MODULES:
        current_process().exit_handlers.append(partial(handler, *args, **options))
    return handler


def _unregister_exit_handler(handler: Callable[..., object]) -> None:
    handlers = current_process().exit_handlers
    handlers[:] = [each for each in handlers if each.func != handler]


# Signals


def send_signal(process: Incarnation, number: int) -> None:
    """Makes the process's main thread handle a signal at its next turn."""
    for main_thread in current_run().scheduler.threads_of(process)[:1]:
        main_thread.interrupts.append(partial(_handle, number))


def _handle(number: int) -> None:
    process, handler = current_process(), _getsignal(number)
    process.signal_count += 1
    if callable(handler):
        if process.wakeup_descriptor >= 0:
            with suppress(OSError):
                os.write(process.wakeup_descriptor, bytes([number]))
        handler(int(number), sys._getframe())
    elif handler == signal.SIG_DFL and number not in _IGNORED_BY_DEFAULT:
        _exit(128 + number, signal.Signals(number).name)


def _getsignal(number: int) -> Any:
    # The user's modules may have installed a handler when they were imported.
    if not is_users_function(default := _real_getsignal(number)):
        default = signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL
    return current_process().signal_handlers.get(number, default)


def _signal(signalnum: int, handler: Any) -> Any:
    if threading.current_thread() is not threading.main_thread():
        raise ValueError("signal only works in main thread of the main interpreter")
    if signalnum in (signal.SIGKILL, signal.SIGSTOP):
        raise os_error(errno.EINVAL)

    previous = _getsignal(signalnum)
    current_process().signal_handlers[signalnum] = handler
    return previous


def _set_wakeup_fd(descriptor: int, /, *, warn_on_full_buffer: bool = True) -> int:
    process = current_process()
    previous, process.wakeup_descriptor = process.wakeup_descriptor, descriptor
    return previous


def _interrupt_main(number: int = signal.SIGINT) -> None:
    if callable(_getsignal(number)):
        _kill(0, number)


def _kill(pid: int, number: int) -> None:
    """Each process is alone in its process group."""
    scheduler, caller = current_run().scheduler, current_thread()
    pid = abs(pid) or caller.process.pid
    process = next((t.process for t in scheduler.threads if t.process.pid == pid), None)
    if process is None:
        raise os_error(errno.ESRCH)
    if number in (signal.SIGSTOP, signal.SIGTSTP):
        scheduler.reject("stopped a process with a signal", "Use sim.faults.pause.")

    if number:
        send_signal(process, number)
    if caller.interrupts:
        caller.interrupts.popleft()()


def _pause() -> None:
    process = current_process()
    seen = process.signal_count
    current_run().scheduler.wait(lambda: process.signal_count > seen)


def _environment_method(name: str) -> Callable[..., Any]:
    real = getattr(type(os.environ), name)

    def method(environment: Any, *args: Any) -> Any:
        # The real one also raises the errors for invalid arguments.
        if environment is not os.environ or not all(isinstance(text, str) for text in args):
            return real(environment, *args)
        own = current_process().environment
        return iter(list(own)) if name == "__iter__" else getattr(own, name)(*args)

    return method


FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {
    (_thread, "interrupt_main"): _interrupt_main,
    (atexit, "register"): _register_exit_handler,
    (atexit, "unregister"): _unregister_exit_handler,
    (os, "_exit"): _exit,
    (os, "getpgid"): lambda pid: pid or current_process().pid,
    (os, "getpgrp"): lambda: current_process().pid,
    (os, "getpid"): lambda: current_process().pid,
    (os, "getppid"): lambda: 1,
    (os, "kill"): _kill,
    (os, "killpg"): _kill,
    (os, "uname"): lambda: os.uname_result((_UNAME[0], current_process().node, *_UNAME[2:])),
    (signal, "getsignal"): _getsignal,
    (signal, "pause"): _pause,
    (signal, "pthread_kill"): lambda thread, number: _kill(0, number),
    (signal, "raise_signal"): partial(_kill, 0),
    (signal, "set_wakeup_fd"): _set_wakeup_fd,
    (signal, "signal"): _signal,
}

METHODS: dict[tuple[type, str], Callable[..., Any]] = {
    (type(os.environ), name): _environment_method(name)
    for name in ("__getitem__", "__setitem__", "__delitem__", "__iter__", "__len__")
}
