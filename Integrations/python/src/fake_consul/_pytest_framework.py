# SPDX-License-Identifier: MIT
"""Connects the forked runs of a simulation test to pytest's output, cache and debugger."""

from __future__ import annotations

import hashlib
import io
import logging
import os
import pickle
import re
import shlex
import shutil
import sys
import traceback
import warnings
from bdb import BdbQuit
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest import SkipTest

import pytest

from ._framework import Framework
from ._virtual.current import log_prefix

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_STREAMS = {"stdout": 1, "stderr": 2}
_OWN_OPTIONS = ("--sim-seed", "--sim-seeds", "--sim-time")
_IRRELEVANT_OPTION = re.compile(r"-[qvx]+|--(lf|last-failed|cache-clear|pdb|sim-(seeds?|time)=.*)")


class _PrefixFormatter(logging.Formatter):
    def __init__(self, base: logging.Formatter) -> None:
        super().__init__()
        self._base = base

    def format(self, record: logging.LogRecord) -> str:
        return log_prefix() + self._base.format(record)


class PytestFramework(Framework):
    outcomes = (
        pytest.skip.Exception,
        pytest.xfail.Exception,
        pytest.exit.Exception,
        SkipTest,
        BdbQuit,
    )
    exceptions = (*outcomes, pytest.fail.Exception)

    def __init__(self, item: pytest.Function, own_folders: dict[str, Any]) -> None:
        """`own_folders` has the fixtures, such as `tmp_path`, of which each run needs its own."""
        super().__init__(item.name, _command(item))
        self.own_folders = own_folders
        self.longrepr: object = None
        """The traceback, as the reported run has rendered it."""
        self._item = item
        self._config = config = item.config
        self._show_warning = warnings.showwarning
        self._progress = ""

        if seeds := config.getoption("--sim-seeds"):
            self.environment["FAKE_CONSUL_SEEDS"] = seeds
        if (budget := config.getoption("--sim-time")) is not None:
            self.environment["FAKE_CONSUL_TIME"] = f"{budget:.3f}s"
        self.debugs = config.getoption("usepdb", False) and not item.get_closest_marker("xfail")
        if (seed := config.getoption("--sim-seed")) is not None:
            self.environment["FAKE_CONSUL_SEED"] = str(seed)

    @contextmanager
    def remembering(self, settings: str) -> Iterator[None]:
        """Loads and stores the test's last failure. It is only valid with the same settings."""
        cache = getattr(self._config, "cache", None)
        variables = {**os.environ, **self.environment}
        is_reproduction = variables.get("FAKE_CONSUL_SEED") or variables.get("FAKE_CONSUL_SCHEDULE")
        if not cache or is_reproduction or variables.get("FAKE_CONSUL_CACHE") == "off":
            yield
            return

        key = "fake-consul/" + hashlib.sha256(repr(self._item.nodeid).encode()).hexdigest()[:32]
        with suppress(KeyError, TypeError, ValueError):
            self.remembered = cache.get(key, {})[settings]

        before = self.remembered
        try:
            yield
        finally:
            if self.remembered != before:
                cache.set(key, {settings: self.remembered} if self.remembered else {})

    # In the process of a run

    @contextmanager
    def around_run(self, run_id: int, folder: Path) -> Iterator[None]:
        for name, shared in self.own_folders.items():
            self.own_folders[name] = own = shared / f"run-{run_id}"
            shutil.rmtree(own, ignore_errors=True)
            own.mkdir()
        if "recwarn" in self._item.fixturenames:
            warnings.showwarning = self._show_warning
        # A program would parse pytest's arguments, unless a fixture has replaced them.
        if sys.argv[1:] == list(self._config.invocation_params.args):
            del sys.argv[1:]

        with self._capturing(folder), self._reporting_unraisable_exceptions():
            yield

    @contextmanager
    def _capturing(self, folder: Path) -> Iterator[None]:
        """pytest's own files are shared by all runs, and its buffers end with this process."""
        if logs := self._config.pluginmanager.get_plugin("logging-plugin"):
            logs.report_handler.setStream(open(folder / "log", "w", 1, "utf-8", "replace"))
            for handler in (logs.report_handler, logs.log_cli_handler, logs.log_file_handler):
                handler.setFormatter(_PrefixFormatter(handler.formatter or logging.Formatter()))

        method = self._config.getoption("capture", "no")
        is_traced = self._config.getoption("trace", False)
        uses_fixture = not {"capfd", "capfdbinary"}.isdisjoint(self._item.fixturenames)
        if method == "fd" and not is_traced or uses_fixture:
            for name, descriptor in _STREAMS.items():
                os.dup2(os.open(folder / name, os.O_RDWR | os.O_CREAT), descriptor)
                with suppress(io.UnsupportedOperation, AttributeError):
                    os.dup2(descriptor, getattr(sys, name).fileno())

        streams = {name: getattr(sys, name) for name in _STREAMS}
        yield
        for name, stream in streams.items():
            if hasattr(stream, "getvalue"):
                with open(folder / name, "a", encoding="utf-8", errors="replace") as file:
                    file.write(stream.getvalue())

    @contextmanager
    def _reporting_unraisable_exceptions(self) -> Iterator[None]:
        texts = []

        def record(event: Any) -> None:
            lines = traceback.format_exception(event.exc_type, event.exc_value, event.exc_traceback)
            texts.append(f"Exception ignored in: {event.object!r}\n\n{''.join(lines)}")

        if self._config.pluginmanager.has_plugin("unraisableexception"):
            sys.unraisablehook = record
        yield
        for text in texts:
            warnings.warn(pytest.PytestUnraisableExceptionWarning(text))

    def examine(self, error: BaseException, folder: Path) -> None:
        def fail() -> None:
            raise error

        is_outcome = isinstance(error, self.outcomes)
        if is_outcome and not isinstance(error, pytest.skip.Exception):
            return

        self._add_sections(folder)
        call = pytest.CallInfo.from_call(fail, "call")
        report = pytest.TestReport.from_item_and_call(self._item, call)
        (folder / "longrepr").write_bytes(pickle.dumps(report.longrepr))
        if self.debugs and not is_outcome:
            # The report already has the output, which pytest would print again and then erase.
            if capture := self._config.pluginmanager.get_plugin("capturemanager"):
                capture.read_global_capture()
            interact = self._item.ihook.pytest_exception_interact
            try:
                interact(node=self._item, call=call, report=report)
            except pytest.exit.Exception:
                (folder / "quit").touch()

    # In the test's process

    def show_progress(self, text: str) -> None:
        terminal = self._config.pluginmanager.get_plugin("terminalreporter")
        capture = self._config.pluginmanager.get_plugin("capturemanager")
        if not (terminal and terminal.isatty and capture and capture.is_globally_capturing()):
            return
        if text == self._progress or hasattr(self._config, "workerinput"):
            return

        self._progress = text
        writer = self._config.get_terminal_writer()
        room = max(0, writer.fullwidth - writer.width_of_current_line % writer.fullwidth - 1)
        shown = f" {text}".rstrip()[:room]
        with capture.global_and_fixture_disabled():
            # The cursor returns to where pytest has left it.
            print("\x1b[K" + shown + "\b" * len(shown), end="", flush=True)

    def show_failure(self, line: str) -> None:
        terminal = self._config.pluginmanager.get_plugin("terminalreporter")
        capture = self._config.pluginmanager.get_plugin("capturemanager")
        if not (terminal and capture) or self._item.get_closest_marker("xfail"):
            return

        self.show_progress("")
        writer = self._config.get_terminal_writer()
        with capture.global_and_fixture_disabled():
            if writer.width_of_current_line:
                writer.line()
            writer.write(f"{self.name}: {line}\n", flush=True)

    def expect_debugger(self) -> None:
        if cancel := getattr(self._config.hook, "pytest_timeout_cancel_timer", None):
            cancel(item=self._item)

    def adopt(self, folder: Path) -> None:
        self._add_sections(folder)
        if (folder / "quit").exists():
            self._item.session.shouldstop = "Quitting debugger"
        with suppress(FileNotFoundError):
            self.longrepr = pickle.loads((folder / "longrepr").read_bytes())

    def _add_sections(self, folder: Path) -> None:
        for name in (*_STREAMS, "log"):
            with suppress(FileNotFoundError):
                text = (folder / name).read_text("utf-8", "replace")
                self._item.add_report_section("call", name, text)


def _command(item: pytest.Function) -> str:
    """Returns the command that runs only this test, with the options that it may depend on."""
    invocation = item.config.invocation_params
    words = [str(word) for word in invocation.args]
    for selector in item.config.getoption("file_or_dir"):
        # The same word can also be the value of an option, as in `--cov src src`.
        if places := [index for index, word in enumerate(words) if word == selector]:
            free = [index for index in places if index == 0 or not words[index - 1].startswith("-")]
            del words[(free or places)[-1]]

    options = [
        word
        for previous, word in zip(["", *words], words)
        if {previous, word}.isdisjoint(_OWN_OPTIONS) and not _IRRELEVANT_OPTION.fullmatch(word)
    ]
    # Only `python -m pytest` adds the current folder to the import path.
    program = getattr(item.config, "workerinput", {}).get("mainargv", sys.argv)[0]
    launcher = ["python", "-m"] if program.endswith("__main__.py") else []
    test = f"{os.path.relpath(item.path, invocation.dir)}::{item.nodeid.partition('::')[2]}"
    return shlex.join([*launcher, "pytest", *options, test])
