# SPDX-License-Identifier: MIT
"""The imports during a run, in which several processes may each load the same module."""

from __future__ import annotations

import copy
import ctypes
import itertools
import os
import shutil
import sys
from functools import cache
from importlib.machinery import ExtensionFileLoader, ModuleSpec, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from .current import current_run
from .libraries import ADAPTERS
from .scheduler import local

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# pybind11 and nanobind register their classes for the whole interpreter, and reject a second copy.
_GLOBAL_REGISTRIES = (b"__pybind11_internals", b"__nb_internals")

MAX_MODULES = 100_000
"""The modules of dead processes stay in memory. This many take about 4 GB."""

_module_counts = itertools.count(1)
_numbers = itertools.count()


@cache
def _code(name: str, path: str, modified_at: float) -> CodeType | None:
    return SourceFileLoader(name, path).get_code(name)


class _SourceLoader(SourceFileLoader):
    def get_code(self, fullname: str) -> CodeType | None:
        return _code(self.name, self.path, os.path.getmtime(self.path))

    def exec_module(self, module: ModuleType) -> None:
        if next(_module_counts) > MAX_MODULES:
            current_run().scheduler.reject(
                f"imported a module beside {MAX_MODULES} others, which needs too much memory",
                "A process restarts too often. Fix the cause, or pass a longer restart_delay.",
            )

        imports = local.thread.imports if local.thread else []
        imports.append(self.path)
        try:
            super().exec_module(module)
        finally:
            imports.pop()
        if adapt := ADAPTERS.get(self.name):
            adapt(module)


class _ExtensionLoader(ExtensionFileLoader):
    """Loads a copy of a C extension that is in use, so that it has new static variables.

    Those refer to the classes of its package, and many extensions refuse to be initialized twice.
    """

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        if not _is_loaded(self.path) or not _can_be_copied(self.path):
            return super().create_module(spec)

        moved = copy.copy(spec)
        moved.origin = str(current_run().folder / f"extension-{next(_numbers)}.so")
        shutil.copyfile(self.path, moved.origin)
        try:
            module = super().create_module(moved)
        finally:
            os.remove(moved.origin)
        module.__file__ = self.path
        return module


def _is_loaded(path: str) -> bool:
    try:
        return bool(ctypes.CDLL(path, os.RTLD_NOLOAD))
    except OSError:
        return False


@cache
def _can_be_copied(path: str) -> bool:
    content = Path(path).read_bytes()
    return not any(marker in content for marker in _GLOBAL_REGISTRIES)


_LOADERS: dict[type, Any] = {SourceFileLoader: _SourceLoader, ExtensionFileLoader: _ExtensionLoader}


class _Finder:
    """Replaces the loader that one of the later finders has chosen."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> ModuleSpec | None:
        for finder in sys.meta_path[sys.meta_path.index(self) + 1 :]:
            if hasattr(finder, "find_spec") and (spec := finder.find_spec(name, path, target)):
                if loader := _LOADERS.get(type(spec.loader)):
                    spec.loader = loader(spec.name, spec.origin)
                return spec
        return None


def install() -> None:
    sys.meta_path.insert(0, _Finder())
    for name, adapt in ADAPTERS.items():
        if name in sys.modules:
            adapt(sys.modules[name])
