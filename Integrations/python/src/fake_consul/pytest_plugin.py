# SPDX-License-Identifier: MIT
"""The fixtures `consul_agent` and `consul_cluster`, and the checks at the end of each test."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import suppress
from typing import Any
from weakref import WeakKeyDictionary

import pytest

from . import _cluster, _environment
from ._cluster import FakeConsul, default_size_flag, start
from ._values import require_list
from .errors import FakeConsulError, InconclusiveError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

pytest_plugins = ["fake_consul._pytest_simulation"]

# pytest loads this module in every project, so it must not need a recent release, as a stash would.
_used: WeakKeyDictionary[pytest.Item, list[FakeConsul]] = WeakKeyDictionary()
_shared: dict[FakeConsul, _Shared] = {}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("fake-consul").addoption(
        "--sim-seed",
        type=int,
        metavar="N",
        help="Reproduce a run with the seed from its report.",
    )


def pytest_configure(config: pytest.Config) -> None:
    # Without `await`, a wait ends at once. Python reports that only as a warning in a destructor.
    forgotten = r"coroutine '(FakeConsul|KV|fake_consul)\.[\w.]+_async' was never awaited"
    config.addinivalue_line("filterwarnings", f"error:{forgotten}")
    config.addinivalue_line(
        "filterwarnings", f"error:(?s).*{forgotten}:pytest.PytestUnraisableExceptionWarning"
    )
    config.addinivalue_line(
        "markers",
        "fake_consul(servers, clients, datacenter, datacenters, from_, instances, consul_version, "
        "seed, acl, seed_data, port, https, hcl, paused, allow_inconclusive, options): start a "
        "separate simulation with these arguments of fake_consul.start().",
    )

    # A plugin's tests can run pytest inside pytest.
    outer_seed = _cluster.default_seed
    _cluster.default_seed = config.getoption("--sim-seed")
    config.add_cleanup(lambda: setattr(_cluster, "default_seed", outer_seed))


class _Session:
    """The process that the tests with `consul_agent` use in turn. It is reset before each test."""

    def __init__(self) -> None:
        self._consul: FakeConsul | None = None

    def fresh(self) -> FakeConsul:
        if self._consul is not None:
            try:
                self._consul.reset()
                _environment.export(self._consul)
                return self._consul
            except FakeConsulError:  # an earlier test killed it
                self._consul.stop()
        self._consul = start()
        return self._consul

    def stop(self) -> None:
        if self._consul is not None:
            self._consul.stop()


@pytest.fixture(scope="session")
def _consul_session() -> Iterator[_Session]:
    session = _Session()
    yield session
    session.stop()


@pytest.fixture
def consul_agent(request: pytest.FixtureRequest) -> Iterator[FakeConsul]:
    """A simulated Consul agent with no data.

    During the test, `CONSUL_HTTP_ADDR` is its address. The tests of a session share one process.
    """
    if request.node.get_closest_marker("fake_consul"):
        yield from _start(request)
    else:
        simulation = request.getfixturevalue("_consul_session").fresh()
        yield simulation
        _environment.withdraw(simulation)


@pytest.fixture
def consul_cluster(request: pytest.FixtureRequest) -> Iterator[FakeConsul]:
    """A simulated cluster: three servers, and a client agent for your application.

    During the test, `CONSUL_HTTP_ADDR` is the client agent's address. To configure the cluster,
    mark the test: `@pytest.mark.fake_consul(servers=5, seed=7)`.
    """
    yield from _start(request, default_servers=3)


def _start(request: pytest.FixtureRequest, default_servers: int = 1) -> Iterator[FakeConsul]:
    """Starts a simulation for one test, with the arguments of its markers."""
    # A test's marker adds to those of its class and module, so that it can't drop their ACLs.
    arguments: dict[str, Any] = {}
    for marker in reversed(list(request.node.iter_markers("fake_consul"))):
        if marker.args:
            raise TypeError("The marker fake_consul takes only keywords, such as servers=3.")
        arguments.update(marker.kwargs)

    require_list(options := arguments.get("options", ()), "options")
    arguments["options"] = [default_size_flag(default_servers), *options]
    simulation = start(**arguments)
    yield simulation
    simulation.stop()


class _Shared:
    """A simulation of a fixture that outlives a test. Each test's faults end with that test."""

    def __init__(self, simulation: FakeConsul, fixture: str) -> None:
        self.simulation = simulation
        self.fixture = fixture
        self._is_in_test = False

    def prepare(self) -> None:
        """Runs before the setup of each test."""
        _environment.export(self.simulation)
        self.simulation._control.call("POST", "/test/begin", {"clear_journal": True})

    def begin_test(self) -> None:
        """Runs after the setup of the wider fixtures, whose faults outlive the test."""
        if not self._is_in_test:
            self.simulation._control.call("POST", "/test/begin", {"clear_journal": False})
            self._is_in_test = True

    def end_test(self) -> None:
        if self._is_in_test:
            self._is_in_test = False
            self.simulation._control.call("POST", "/test/end", {})


def _shared_by(item: pytest.Item) -> list[_Shared]:
    for stopped in _shared.keys() - _environment.exported():
        del _shared[stopped]
    names = getattr(item, "fixturenames", ())
    return [shared for shared in _shared.values() if shared.fixture in names]


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(request: pytest.FixtureRequest) -> Generator[None, Any, None]:
    """Finds the simulations that a fixture starts."""
    if request.scope == "function":
        with suppress(FakeConsulError):  # The test's call reports a simulation that has died.
            for shared in _shared_by(request.node):
                shared.begin_test()

    before = _environment.exported()
    yield
    for simulation in _environment.exported():
        if simulation in before:
            continue
        if request.scope == "function":
            _used.setdefault(request.node, []).append(simulation)
        else:
            _shared[simulation] = _Shared(simulation, str(request.fixturename))


def pytest_runtest_setup(item: pytest.Item) -> None:
    for shared in _shared_by(item):
        shared.prepare()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    for shared in _shared_by(item):
        shared.begin_test()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Ends the test's faults first, so that the teardown of other fixtures can use Consul."""
    for shared in _shared_by(item):
        with suppress(FakeConsulError):  # The setup of the next test reports the problem.
            shared.end_test()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Fails a test whose simulation has died, or whose fault had no effect.

    Adds the seed, the last requests and the agents' problems to each failure.
    """
    outcome = yield
    report = outcome.get_result()
    simulations = [shared.simulation for shared in _shared_by(item)] + _used.get(item, [])

    if report.when == "call" and report.passed:
        try:
            for simulation in simulations:
                simulation._require_evidence()
        except (FakeConsulError, InconclusiveError) as error:
            report.outcome, report.longrepr = "failed", str(error)
    if report.failed:
        for simulation in simulations:
            seed = simulation.seed
            advice = f"Seed {seed}. Reproduce it with: pytest '{item.nodeid}' --sim-seed={seed}"
            report.sections.append(("fake-consul", f"{advice}\n{simulation._describe()}"))
