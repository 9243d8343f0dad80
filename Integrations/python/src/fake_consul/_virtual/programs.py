# SPDX-License-Identifier: MIT
"""Scripts and modules that a process runs as `python` would, with new modules at each start."""

from __future__ import annotations

import asyncio
import builtins
import io
import os
import sys
import tempfile
import threading
import urllib.request
import warnings
from collections.abc import Sequence
from importlib.util import find_spec, module_from_spec
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, TextIO

from ..errors import FakeConsulError
from .current import log_prefix
from .interpreter import Context, Interpreter

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class Program:
    """A script or a module with its arguments. It has the import path of the test."""

    def __init__(self, target: str | os.PathLike[str], args: Sequence[str]) -> None:
        text = os.fspath(target)
        is_name = all(part.isidentifier() for part in text.replace("-", "_").split("."))
        is_module = isinstance(target, str) and is_name and not text.endswith(".py")
        self._script = None if is_module else Path(text).resolve()
        if self._script and not self._script.is_file():
            raise FakeConsulError(f"There is no script {self._script}. Pass arguments in args.")

        self.name = self._script.stem if self._script else text
        self._argv = [str(self._script or text), *args]
        first = self._script.parent if self._script else ""
        self._path = [os.path.abspath(entry) for entry in (str(first), *sys.path)]
        self._finders = [each for each in sys.meta_path if "_pytest" not in type(each).__module__]
        self._path_hooks = list(sys.path_hooks)
        self._streams = sys.stdout, sys.stderr
        self._excepthook = threading.excepthook
        self._warning_filters = list(warnings.filters)
        self._showwarning = warnings.showwarning

    def new_context(self, folder: Path) -> Context:
        stdout, stderr = (
            io.TextIOWrapper(_Output(stream), "utf-8", "backslashreplace", write_through=True)
            for stream in self._streams
        )
        attributes = {
            (sys, "path"): list(self._path),
            (sys, "meta_path"): list(self._finders),
            (sys, "path_hooks"): list(self._path_hooks),
            (sys, "path_importer_cache"): {},
            (sys, "stdout"): stdout,
            (sys, "stderr"): stderr,
            (warnings, "filters"): list(self._warning_filters),
            (warnings, "showwarning"): self._showwarning,
            (threading, "excepthook"): self._excepthook,
            (tempfile, "tempdir"): str(folder),
            (asyncio.events, "_event_loop_policy"): None,
            (urllib.request, "_opener"): None,
            # Otherwise, it would wait for another process that imports a module of the same name.
            (sys.modules["importlib._bootstrap"], "_module_locks"): {},
        }
        return Context(Interpreter(attributes), self._argv, str(folder))

    def run(self) -> None:
        """Unlike `runpy`, it keeps `__main__` for the threads that outlive the main one."""
        sys.modules["__main__"] = main = ModuleType("__main__")
        if self._script:
            main.__file__ = str(self._script)
            code = compile(self._script.read_bytes(), main.__file__, "exec", dont_inherit=True)
        else:
            code = self._load_module(main)
        vars(main).update(__name__="__main__", __builtins__=builtins)
        exec(code, vars(main))

    def _load_module(self, main: ModuleType) -> CodeType:
        spec: Any = find_spec(self.name.partition(".")[0]) and find_spec(self.name)
        if spec and spec.submodule_search_locations is not None:
            spec = find_spec(f"{self.name}.__main__")
        if not spec:
            raise FakeConsulError(f"`python -m {self.name}` would find no module to run.")

        vars(main).update(vars(module_from_spec(spec)))
        sys.argv[0] = spec.origin
        code: CodeType = spec.loader.get_code(spec.name)
        return code


class _Output(io.BufferedIOBase):
    """Writes to a stream of the test, with the time and the process before each line."""

    name = "<output>"

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._is_at_line_start = True

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return self._stream.fileno()

    def write(self, data: Any) -> int:
        for line in bytes(data).decode(errors="replace").splitlines(keepends=True):
            self._stream.write(log_prefix() + line if self._is_at_line_start else line)
            self._is_at_line_start = line.endswith("\n")
        self._stream.flush()
        return len(data)
