# SPDX-License-Identifier: MIT
"""Rejects unsupported calls by their audit events, which needs no replacements."""

from __future__ import annotations

import fcntl
import sys
from typing import Any, Callable

from .current import current_process, current_run, rejection
from .failures import is_users_file
from .network import outside_advice
from .scheduler import local

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_LOCK_COMMANDS = {value for name, value in vars(fcntl).items() if "_SETLK" in name}

reject_subprocess = rejection(
    "started a subprocess", "It would not follow virtual time. Replace it with a fake."
)


def _lock_file(*_: object) -> None:
    if current_process().name:
        advice = "The kernel can't tell simulated processes apart. Leave out the lock in this test."
        current_run().scheduler.reject("used a file lock", advice)


def _control_file(descriptor: int, command: int, argument: object) -> None:
    if command in _LOCK_COMMANDS:
        _lock_file()


def _use_real_socket(sock: object, address: Any) -> None:
    run = current_run()
    if address and not run.allowlist.has(address):
        text = f"{address[0]}:{address[1]}" if isinstance(address, tuple) else address
        run.scheduler.reject(f"used a real socket for {text}", outside_advice(text))


def _execute(code: object) -> None:
    frame = caller = sys._getframe(2)
    while caller.f_back and caller.f_globals.get("__name__") == "runpy":
        caller = caller.f_back
    if caller is frame or not is_users_file(caller.f_code.co_filename):
        return

    if current_process().name and not current_process().program:
        current_run().scheduler.reject(
            "ran a program with runpy, so all processes would share the modules that it imports",
            'Pass the script or module itself: sim.process(name, "app.py", on=agent).',
        )


_HANDLERS: dict[str, Callable[..., object]] = {
    **dict.fromkeys(
        ("os.fork", "os.forkpty", "os.posix_spawn", "os.system", "subprocess.Popen"),
        reject_subprocess,
    ),
    **dict.fromkeys(("socket.connect", "socket.sendmsg", "socket.sendto"), _use_real_socket),
    "exec": _execute,
    "fcntl.fcntl": _control_file,
    "fcntl.flock": _lock_file,
    "fcntl.lockf": _lock_file,
    "os.exec": rejection(
        "replaced itself with another program", "Exit, and let sim.process restart it."
    ),
}


def hook(event: str, args: tuple[Any, ...]) -> None:
    if event in _HANDLERS and local.thread:
        _HANDLERS[event](*args)
