# SPDX-License-Identifier: MIT
"""The fixtures `consul_agent` and `consul_cluster`."""

from __future__ import annotations

import os
from collections.abc import Generator, Iterator
from typing import Any
from weakref import WeakKeyDictionary

import pytest

from ._cluster import FakeConsul, default_size_flag, start
from .errors import FakeConsulError
from .faults import inconclusive

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

pytest_plugins = ["fake_consul._pytest_simulation"]

# pytest loads this module in every project, so it must not need a recent release, as a stash would.
_used: WeakKeyDictionary[pytest.Item, list[FakeConsul]] = WeakKeyDictionary()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("fake-consul").addoption(
        "--sim-seed",
        type=int,
        metavar="N",
        help="Reproduce a run with the seed from its report.",
    )


def pytest_configure(config: pytest.Config) -> None:
    # Without `await`, a wait ends at once. Python reports that only as a warning in a destructor.
    forgotten = r"coroutine '(FakeConsul|Clock)\.\w+_async' was never awaited"
    config.addinivalue_line("filterwarnings", f"error:{forgotten}")
    config.addinivalue_line(
        "filterwarnings", f"error:(?s).*{forgotten}:pytest.PytestUnraisableExceptionWarning"
    )
    config.addinivalue_line(
        "markers",
        "fake_consul(servers, clients, datacenters, from_, instances, consul_version, seed, "
        "acl, hcl, paused, options): start a separate simulation with these arguments of "
        "fake_consul.start().",
    )


class _Session:
    """The process that tests share. It is reset before each test."""

    def __init__(self, seed: int | None) -> None:
        self._seed = seed
        self._consul: FakeConsul | None = None

    def fresh(self) -> FakeConsul:
        if self._consul is not None:
            try:
                self._consul.reset()
                return self._consul
            except FakeConsulError:  # an earlier test killed it
                self._consul.stop()
        self._consul = start(seed=self._seed)
        return self._consul

    def stop(self) -> None:
        if self._consul is not None:
            self._consul.stop()


@pytest.fixture(scope="session")
def _consul_session(request: pytest.FixtureRequest) -> Iterator[_Session]:
    session = _Session(request.config.getoption("--sim-seed"))
    yield session
    session.stop()


@pytest.fixture
def consul_agent(request: pytest.FixtureRequest) -> Iterator[FakeConsul]:
    """A simulated Consul agent with no data.

    During the test, `CONSUL_HTTP_ADDR` is its address. The tests of a session share one process.
    """
    _require_not_enclosed()
    if request.node.get_closest_marker("fake_consul"):
        yield from _start(request)
    else:
        yield from _serve(request, request.getfixturevalue("_consul_session").fresh())


@pytest.fixture
def consul_cluster(request: pytest.FixtureRequest) -> Iterator[FakeConsul]:
    """A simulated cluster: three servers, and a client agent for your application.

    During the test, `CONSUL_HTTP_ADDR` is the client agent's address. To configure the cluster,
    mark the test: `@pytest.mark.fake_consul(servers=5, seed=7)`.
    """
    _require_not_enclosed()
    yield from _start(request, default_servers=3)


def _require_not_enclosed() -> None:
    """A fixture can't join the enclosing simulation: each test needs its own data and faults."""
    if os.environ.get("FAKE_CONSUL_ENCLOSING"):
        raise FakeConsulError(
            "The tests run inside `fake-consul run` or a scenario, whose faults would not reach "
            "this fixture's cluster. Run pytest directly, or connect to CONSUL_HTTP_ADDR without "
            "the fixture. To start a second cluster anyway, unset FAKE_CONSUL_ENCLOSING."
        )


def _start(request: pytest.FixtureRequest, default_servers: int = 1) -> Iterator[FakeConsul]:
    """Starts a simulation for one test, with the arguments of its marker."""
    marker = request.node.get_closest_marker("fake_consul") or pytest.mark.fake_consul.mark
    arguments: dict[str, Any] = {"seed": request.config.getoption("--sim-seed"), **marker.kwargs}
    arguments["options"] = [default_size_flag(default_servers), *arguments.get("options", ())]
    simulation = start(*marker.args, **arguments)
    try:
        yield from _serve(request, simulation)
    finally:
        simulation.stop()


def _serve(request: pytest.FixtureRequest, simulation: FakeConsul) -> Iterator[FakeConsul]:
    """Points the test's clients to the simulation, and hides other `CONSUL_` variables."""
    _used.setdefault(request.node, []).append(simulation)
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if name.startswith("CONSUL_"):
                patch.delenv(name)
        for name, value in simulation.environment.items():
            patch.setenv(name, value)
        yield simulation


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Fails a test whose simulation has died, or whose wire rule had no effect.

    Adds the seed and last requests to each failure.
    """
    outcome = yield
    report = outcome.get_result()
    if report.when == "call" and report.passed:
        for simulation in _used.get(item, []):
            if problem := simulation._unexpected_exit():
                report.outcome, report.longrepr = "failed", problem
            elif gap := simulation.faults._first_gap():
                report.outcome, report.longrepr = "failed", inconclusive(gap)
    if report.failed:
        for simulation in _used.get(item, []):
            report.sections.append(("fake-consul", _describe(simulation, item.nodeid)))


def _describe(simulation: FakeConsul, test: str) -> str:
    lines = [
        f"Seed {simulation.seed}. Reproduce it with: pytest '{test}' --sim-seed={simulation.seed}"
    ]
    try:
        lines += [f"Fault: {fault!r}" for fault in simulation.faults.active()]
        requests = [f"  {request}" for request in simulation.journal.requests(limit=10)]
        lines += ["Last requests:" if requests else "No requests", *requests]
    except FakeConsulError as error:
        lines.append(str(error))
    return "\n".join(lines)
