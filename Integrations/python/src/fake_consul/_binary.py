# SPDX-License-Identifier: MIT
"""Finds the `fake-consul` binary that the wheel installed."""

from __future__ import annotations

import os
import shutil
from importlib.metadata import PackageNotFoundError, files
from pathlib import Path

from .errors import FakeConsulError

NAME = "fake-consul"


def find_binary() -> str:
    """Returns the path of the `fake-consul` binary.

    The environment variable `FAKE_CONSUL_BINARY` overrides it, for example with your own build.
    """
    override = os.environ.get("FAKE_CONSUL_BINARY")
    if override:
        if not os.access(override, os.X_OK):
            raise FakeConsulError(f"FAKE_CONSUL_BINARY is {override}, which is not executable.")
        return os.path.abspath(override)

    try:
        installed = [Path(str(file.locate())) for file in files(NAME) or [] if file.name == NAME]
    except PackageNotFoundError:
        installed = []

    installed.append(Path(__file__).parents[1] / "bin" / NAME)  # pip install --target
    for path in installed:
        if os.access(path, os.X_OK):
            return str(path)

    found = shutil.which(NAME)
    if found is None:
        raise FakeConsulError(
            f"The {NAME} binary is missing. Reinstall it: pip install --force-reinstall {NAME}"
        )

    return os.path.abspath(found)
