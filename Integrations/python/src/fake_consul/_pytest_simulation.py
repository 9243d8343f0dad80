# SPDX-License-Identifier: MIT
"""The marker `consul_simulation`, and its argument `sim`."""

from __future__ import annotations

import inspect
import logging
import os
import shlex
import sys
from bdb import BdbQuit
from collections.abc import Generator
from typing import Any, NoReturn
from unittest import SkipTest

import pytest

from .errors import FakeConsulError
from .lockstep import Simulation
from .runner import Framework, simulate

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_MARKER = "consul_simulation"
_SUMMARY = "fake-consul"
_SEPARATOR = "fake-consul: the output of the run in the report follows"
_OUTCOMES = (
    pytest.skip.Exception,
    pytest.xfail.Exception,
    pytest.exit.Exception,
    SkipTest,
    BdbQuit,
)


class _Placeholder:
    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(
            f"A fixture can't use sim.{name}, because each seed has its own simulation. "
            "Use a function that the test calls."
        )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        f"{_MARKER}(seeds, servers, clients, ...): run this async test in virtual time, once for "
        "each seed, with these arguments of fake_consul.simulate().",
    )


@pytest.fixture
def sim(request: pytest.FixtureRequest) -> Any:
    """The `fake_consul.Simulation` of a test with the marker `consul_simulation`."""
    if not request.node.get_closest_marker(_MARKER):
        raise FakeConsulError(f"`sim` needs the marker @pytest.mark.{_MARKER}.")
    return _Placeholder()


@pytest.hookimpl(hookwrapper=True, trylast=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, Any, None]:
    """Replaces the test with a synchronous function, which other async plugins leave alone."""
    original = pyfuncitem.obj
    if pyfuncitem.get_closest_marker(_MARKER):
        pyfuncitem.obj = lambda **arguments: _simulate(pyfuncitem, original, arguments)
    yield
    pyfuncitem.obj = original


def _simulate(item: pytest.Function, function: Any, arguments: dict[str, Any]) -> None:
    # pytest-asyncio has already wrapped the test.
    test = inspect.unwrap(function, stop=inspect.iscoroutinefunction)
    if not inspect.iscoroutinefunction(test):
        raise TypeError(f"A test with the marker {_MARKER} must be an async function.")

    async def body(sim: Simulation) -> None:
        await test(**({**arguments, "sim": sim} if "sim" in arguments else arguments))

    settings: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers(_MARKER))):
        if marker.args:
            raise TypeError(f"The marker {_MARKER} takes only keyword arguments.")
        settings.update(marker.kwargs)

    path = os.path.relpath(item.path, item.config.invocation_params.dir)
    seed = item.config.getoption("--sim-seed")
    framework = Framework(
        name=item.name,
        command=shlex.join(["pytest", f"{path}::{item.nodeid.partition('::')[2]}"]),
        environment={} if seed is None else {"FAKE_CONSUL_SEED": str(seed)},
        outcomes=_OUTCOMES,
        before_reported_run=_separate_output,
    )
    report = simulate(body, **settings, _framework=framework)
    item.user_properties.append((_SUMMARY, report.summary))


def _separate_output() -> None:
    logging.getLogger("fake_consul").critical(_SEPARATOR)
    print(_SEPARATOR)
    print(_SEPARATOR, file=sys.stderr)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Removes the output of all runs but the reported one."""
    report = (yield).get_result()
    if not item.get_closest_marker(_MARKER):
        return

    sections = [(name, text.rpartition(_SEPARATOR)[2].lstrip()) for name, text in report.sections]
    report.sections = [(name, text) for name, text in sections if text]
    if report.when == "call" and report.passed and _SUMMARY not in dict(item.user_properties):
        report.outcome = "failed"
        report.longrepr = "The test ran outside the simulation. Call fake_consul.simulate() in it."


def pytest_terminal_summary(terminalreporter: Any) -> None:
    for report in terminalreporter.stats.get("passed", []):
        if summary := dict(report.user_properties).get(_SUMMARY):
            terminalreporter.write_line(f"{report.head_line}: {summary}")
