# SPDX-License-Identifier: MIT
"""The marker `consul_simulation`, and its argument `sim`."""

from __future__ import annotations

import inspect
import re
from argparse import ArgumentTypeError
from collections.abc import Awaitable, Generator
from typing import TYPE_CHECKING, Any, NoReturn

import pytest

from ._runner import simulate
from ._simulation import Simulation
from .errors import FakeConsulError

if TYPE_CHECKING:
    from ._pytest_framework import PytestFramework

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_MARKER = "consul_simulation"
_SUMMARY = "fake-consul"
_FOLDERS = frozenset(("tmp_path", "tmpdir"))
_MAX_SEEDS = 1_000_000

_fixtures_with_files: set[str] = set()
_frameworks: dict[pytest.Item, PytestFramework] = {}


class _Placeholder:
    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(
            f"A fixture can't use sim.{name}, because each seed has its own simulation. "
            "Use a function that the test calls."
        )


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("fake-consul")
    group.addoption(
        "--sim-seeds",
        type=_parse_seeds,
        metavar="N|FIRST-LAST|new",
        help="Run each simulation test with the first N seeds, this range, or new seeds.",
    )
    group.addoption(
        "--sim-time",
        type=_parse_duration,
        metavar="DURATION",
        help="Try new seeds in each simulation test for this long, such as 90s or 10m.",
    )


def _parse_seeds(text: str) -> str:
    """Returns the value of `FAKE_CONSUL_SEEDS`."""
    if text == "new":
        return text
    if match := re.fullmatch(r"(?:(\d{1,18})-)?(\d{1,18})", text):
        seeds = range(int(match[1]), int(match[2]) + 1) if match[1] else range(int(match[2]))
        if 0 < len(seeds) <= _MAX_SEEDS:
            return f"{seeds[0]}..{seeds[-1]}"
    raise ArgumentTypeError(f"must be 1 to {_MAX_SEEDS} seeds, such as 1000 or 5000-5999, or new")


def _parse_duration(text: str) -> float:
    if match := re.fullmatch(r"(\d+(?:\.\d+)?)([smh]?)", text):
        return float(match[1]) * {"m": 60, "h": 3600}.get(match[2], 1)
    raise ArgumentTypeError("must be a duration, such as 90s, 10m or 1h")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        f"{_MARKER}(seeds, servers, clients, ...): run this test in virtual time, once for "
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
    if not hasattr(pytest, "version_tuple"):
        raise FakeConsulError(f"Simulation tests need pytest 7 or later, not {pytest.__version__}.")
    if "subtests" in item.fixturenames:
        raise FakeConsulError("A simulation test can't use subtests. Parametrize it instead.")

    from ._pytest_framework import PytestFramework

    settings: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers(_MARKER))):
        if marker.args:
            raise TypeError(f"The marker {_MARKER} takes only keyword arguments.")
        settings.update(marker.kwargs)

    # A fixture may have passed on a path in its folder, so all runs must use that one.
    shares_files = not _fixtures_with_files.isdisjoint(item.fixturenames)
    folders = {} if shares_files else {name: arguments[name] for name in _FOLDERS & {*arguments}}
    is_traced = item.config.getoption("trace", False)
    framework = _frameworks[item] = PytestFramework(item, folders)
    test = inspect.unwrap(function, stop=lambda wrapper: not _is_runner(wrapper))

    def body(sim: Simulation) -> object:
        own = {"sim": sim, **framework.own_folders}
        values = {name: own.get(name, value) for name, value in arguments.items()}
        if is_traced and inspect.iscoroutinefunction(test):
            return _traced(test(**values))
        if is_traced:
            breakpoint()
        return test(**values)

    with framework.remembering(repr(settings)):
        settings.setdefault("parallel", not shares_files and not is_traced)
        report = simulate(body, **settings, _framework=framework)
    item.user_properties.append((_SUMMARY, report.summary))


async def _traced(test: Awaitable[object]) -> None:
    breakpoint()
    await test


def _is_runner(function: Any) -> bool:
    """Returns true for a wrapper that would run the test on another loop, or not await it."""
    module = str(getattr(function, "__globals__", {}).get("__name__"))
    return module.startswith(("pytest_asyncio", "_pytest.debugging"))


def pytest_fixture_setup(fixturedef: Any) -> None:
    if fixturedef.argname not in _FOLDERS and not _FOLDERS.isdisjoint(fixturedef.argnames):
        _fixtures_with_files.add(fixturedef.argname)


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: Any) -> Generator[None, Any, None]:
    """Uses the traceback of the reported run."""
    report = (yield).get_result()
    if not item.get_closest_marker(_MARKER):
        return

    if (framework := _frameworks.pop(item, None)) and framework.longrepr:
        report.longrepr = framework.longrepr
        if framework.debugs:
            call.excinfo = None  # Otherwise, pytest would start a second debugger.
    if report.when == "call" and report.passed and _SUMMARY not in dict(item.user_properties):
        report.outcome = "failed"
        report.longrepr = "The test ran outside the simulation. Call fake_consul.simulate() in it."


def pytest_terminal_summary(terminalreporter: Any) -> None:
    for report in terminalreporter.stats.get("passed", []):
        if summary := dict(report.user_properties).get(_SUMMARY):
            terminalreporter.write_line(f"{report.head_line}: {summary}")
