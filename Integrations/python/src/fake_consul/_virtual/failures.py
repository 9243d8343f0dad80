# SPDX-License-Identifier: MIT
"""The reasons why a run fails, and the places in the user's code that they refer to."""

from __future__ import annotations

import builtins
import inspect
import os
import sysconfig
import traceback
from dataclasses import dataclass
from functools import cache
from types import FrameType, TracebackType

_LIBRARY_PREFIXES = (sysconfig.get_path("stdlib"), os.path.dirname(os.path.dirname(__file__)), "<f")


@dataclass(frozen=True)
class Failure:
    message: str
    identity: str | None
    """The same for runs that fail in the same way. `None` if the code has left the simulation."""
    traceback: TracebackType | None = None
    error: BaseException | None = None
    lists_tasks: bool = False
    """True if the report should say where each task waits."""

    @staticmethod
    def raised(error: BaseException, subject: str) -> Failure:
        while isinstance(error, getattr(builtins, "BaseExceptionGroup", ())):
            error = getattr(error, "exceptions")[0]

        frames = list(traceback.walk_tb(error.__traceback__))
        own = [entry for entry in frames if is_users_file(entry[0].f_code.co_filename)] or frames
        place = _format(*own[-1]) if own else "unknown place"
        kind = type(error).__name__
        text = str(error)[:4000].encode(errors="replace").decode()
        message = f"{subject} raised {kind} ({place})" + (f": {text}" if text else "")
        return Failure(message, f"{kind} {place}", error.__traceback__, error)


class CallSite:
    """The innermost caller that is neither a library nor this package."""

    def __init__(self, frame: FrameType | None = None) -> None:
        frame = frame or inspect.currentframe()
        while frame and not is_users_file(frame.f_code.co_filename):
            frame = frame.f_back

        self.place = frame and _format(frame, frame.f_lineno)
        self.traceback = frame and TracebackType(None, frame, frame.f_lasti, frame.f_lineno or 0)

    def describe(self, subject: str) -> str:
        return f"{subject} ({self.place})" if self.place else subject

    def failure(self, message: str, values: str = "") -> Failure:
        """The values may differ between runs that fail in the same way."""
        return Failure(self.describe(message + values), self.describe(message), self.traceback)


@cache
def is_users_file(path: str) -> bool:
    return not path.startswith(_LIBRARY_PREFIXES) and "-packages" + os.sep not in path


def _format(frame: FrameType, line: int | None) -> str:
    return f"{os.path.basename(frame.f_code.co_filename)}:{line}"
