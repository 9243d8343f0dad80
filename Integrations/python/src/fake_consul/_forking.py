# SPDX-License-Identifier: MIT
"""Forked processes, and the exceptions that they pass to their parents."""

from __future__ import annotations

import os
import signal
import sys
import traceback
import warnings
from collections.abc import Iterable
from contextlib import suppress
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, Callable

from ._virtual.lockstep import socket_pair

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# A fixture may replace these, to test code that exits or sends signals.
_fork, _exit, _kill, _waitpid = os.fork, os._exit, os.kill, os.waitpid


class Fork:
    """A copy of this process that runs a function, and exits without any cleanup."""

    def __init__(self, main: Callable[[Connection], None]) -> None:
        self.channel, other = (Connection(end.detach()) for end in socket_pair())
        self._status: int | None = None
        flush_output()
        with warnings.catch_warnings():
            # Python warns if there are other threads, as in each worker of pytest-xdist.
            warnings.simplefilter("ignore", DeprecationWarning)
            self._pid = _fork()

        if self._pid == 0:
            try:
                # The original process handles Ctrl-C, and then ends the others.
                signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
                self.channel.close()
                main(other)
            except (EOFError, ConnectionError):
                pass  # The parent has gone.
            except BaseException:
                traceback.print_exc()
                flush_output()
            finally:
                _exit(0)
        other.close()

    def receive(self) -> Any:
        """Returns `None` if the process has died."""
        with suppress(EOFError, OSError):
            return self.channel.recv()

    def kill(self) -> str:
        """Returns how the process has ended."""
        if self._status is None:
            self._status = 0
            with suppress(ProcessLookupError, ChildProcessError):  # SIGCHLD may be ignored.
                _kill(self._pid, signal.SIGKILL)
                self._status = os.waitstatus_to_exitcode(_waitpid(self._pid, 0)[1])
            self.channel.close()

        with suppress(ValueError):
            return f"was killed by {signal.Signals(-self._status).name}"
        return f"exited with status {self._status}"


def flush_output() -> None:
    for stream in (sys.stdout, sys.stderr):
        with suppress(AttributeError, OSError, ValueError):
            stream.flush()


def usable_cores() -> int:
    """Returns this process's share of the machine or container."""
    cores = len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count() or 1
    with suppress(OSError, ValueError):
        quota, period = map(int, Path("/sys/fs/cgroup/cpu.max").read_text().split())
        cores = min(cores, round(quota / period))
    return max(1, cores // int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", 1)))


class RemoteTraceback(Exception):
    """The frames of an exception in another process."""


class PortableError:
    """An exception or a warning as plain data. Many can't be pickled, including pytest's."""

    def __init__(self, error: BaseException) -> None:
        self._classes = [(kind.__module__, kind.__name__) for kind in type(error).__mro__]
        self._text = str(error)
        self._attributes = {
            name: value
            for name, value in vars(error).items()
            if value is None or type(value) in (str, int, bool)
        }

        frames = traceback.format_tb(error.__traceback__)
        if cause := error.__cause__:
            frames += [
                "Caused by:\n",
                *traceback.format_exception(None, cause, cause.__traceback__),
            ]
        self._frames = "".join(frames).rstrip()

    def restored(self, known: Iterable[type] = ()) -> Any:
        """Uses a base class if only the other process has imported the original one."""
        by_name = {(kind.__module__, kind.__name__): kind for kind in known}
        classes = (
            by_name.get((module, name)) or getattr(sys.modules.get(module), name, None)
            for module, name in self._classes
        )
        kind: Any = next(filter(None, classes))
        error = kind.__new__(kind)
        error.args = (self._text,)
        vars(error).update(self._attributes)
        error.__cause__ = RemoteTraceback("\n" + self._frames) if self._frames else None
        return error
