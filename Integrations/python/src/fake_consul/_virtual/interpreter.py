# SPDX-License-Identifier: MIT
"""The global state of the interpreter, which the scheduler swaps when another process runs."""

from __future__ import annotations

import os
import random
import socket
import sys
import typing
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from types import ModuleType
from typing import Any

from .failures import is_runtime_file, is_users_file

# These control the whole interpreter, so a second copy would not work.
_TOOLS = {"coverage", "debugpy", "pluggy", "pydevd", "pytest", "time_machine"}

_shared_modules: dict[str, ModuleType] = {}


@cache
def _is_shared(name: str) -> bool:
    """Returns true for test tools and the standard library, except for `logging`."""
    package = name.partition(".")[0]
    if package.lstrip("_") in _TOOLS or package.startswith("_pydev"):
        return True
    if package in ("logging", "__main__"):
        return False
    origin = getattr(getattr(sys.modules.get(package), "__spec__", None), "origin", None)
    return isinstance(origin, str) and (origin in ("built-in", "frozen") or is_runtime_file(origin))


def _users_files(modules: Mapping[str, ModuleType]) -> set[str]:
    # Other kinds of modules may run code when an attribute is read.
    paths = (vars(each).get("__file__") for each in modules.values() if type(each) is ModuleType)
    return {os.path.realpath(path) for path in paths if path and is_users_file(path)}


class Interpreter:
    """The modules and settings of one start of a program, or those of the test."""

    def __init__(self, attributes: Mapping[tuple[ModuleType, str], Any]) -> None:
        """`attributes` has its own values for variables of shared modules, such as `sys.path`."""
        self._attributes = attributes
        self._modules: dict[str, ModuleType] = {}
        self._shared_count = 0
        self._socket_timeout: float | None = None
        self._random_state = random.Random().getstate()  # In a run, the seed determines it.

    def files_in_common(self) -> set[str]:
        """Returns the user's files that both it and the current interpreter have imported."""
        own = {name: module for name, module in self._modules.items() if not _is_shared(name)}
        return _users_files(own) & _users_files(sys.modules)

    def switch_to(self, other: Interpreter) -> None:
        self._save(other._attributes)
        other._load()

    def _save(self, variables: Iterable[tuple[ModuleType, str]]) -> None:
        self._attributes = {(owner, name): getattr(owner, name, None) for owner, name in variables}
        self._socket_timeout = socket.getdefaulttimeout()
        self._random_state = random.getstate()
        if sys.modules != self._modules:
            self._modules = sys.modules.copy()
            _shared_modules.update(item for item in self._modules.items() if _is_shared(item[0]))

    def _load(self) -> None:
        for (owner, name), value in self._attributes.items():
            setattr(owner, name, value)
        socket.setdefaulttimeout(self._socket_timeout)
        random.setstate(self._random_state)
        # `Optional["Order"]` is cached, and would refer to the class of another process.
        for clear_cache in getattr(typing, "_cleanups", ()):
            clear_cache()

        if self._shared_count != len(_shared_modules):
            self._shared_count = len(_shared_modules)
            self._modules = {**_shared_modules, **self._modules}
        # The import system keeps a reference to this dictionary.
        sys.modules.clear()
        sys.modules.update(self._modules)


class Context:
    """What a process sees of the global state. Functions use the interpreter of their caller."""

    def __init__(self, interpreter: Interpreter, argv: list[str], folder: str) -> None:
        self.interpreter = interpreter
        self._argv = list(argv)
        self._folder = folder

    def switch_to(self, other: Context) -> None:
        if other is self:
            return

        self._argv, sys.argv = sys.argv, other._argv
        with suppress(FileNotFoundError):  # A process may have deleted its working directory.
            self._folder = os.getcwd()
        if other._folder != self._folder:
            with suppress(FileNotFoundError):
                os.chdir(other._folder)

        if other.interpreter is not self.interpreter:
            self.interpreter.switch_to(other.interpreter)
