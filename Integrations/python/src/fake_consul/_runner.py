# SPDX-License-Identifier: MIT
"""Runs a simulation test once for each seed."""

from __future__ import annotations

import os
import random
import re
import shlex
import socket
import sys
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from importlib import metadata
from pathlib import Path
from typing import Any, Callable, Literal

from ._cluster import cluster_flags
from ._control import Json
from ._framework import Framework
from ._simulation import Simulation
from ._values import parse_time
from ._virtual.failures import Failure
from ._virtual.lockstep import VERSION, Simulator
from ._virtual.outside import Allowlist
from ._virtual.run import Run
from ._virtual.scheduler import local
from .errors import FakeConsulError, InconclusiveError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

Body = Callable[[Simulation], object]

_INHERITED = dict(os.environ)
_MAX_TIME_LIMIT = 315_360_000
_MAX_JOBS = 32
_ADVICE = (
    "Look for state outside the interpreter, such as files and databases, and for code that "
    "depends on id() or on the order of a set."
)


@dataclass(frozen=True)
class SimulationReport:
    """The result of a simulation test that has not failed."""

    summary: str
    """What the clients went through, such as `2 seeds, 90 requests (4 errors), 7 faults`."""
    traces: dict[int, str]
    """For each seed's first run, a hash of the cluster's events and of every byte that was sent."""


def simulate(
    body: Body,
    *,
    seeds: Iterable[int] = (1,),
    regressions: Sequence[str] = (),
    servers: int | None = None,
    clients: int | None = None,
    datacenter: str | None = None,
    datacenters: Mapping[str, int | str] | None = None,
    from_: str | os.PathLike[str] | None = None,
    instances: Mapping[str, int] | None = None,
    consul_version: str | None = None,
    acl: Literal["deny", "allow"] | None = None,
    hcl: str | None = None,
    options: Sequence[str] = (),
    hosts: Mapping[str, str] | None = None,
    allow_outside: Sequence[str] = (),
    time_limit: float = 3600,
    allow_inconclusive: bool = False,
    disabled_rules: Sequence[str] = (),
    simulates_telemetry: bool = False,
    parallel: bool = True,
    _framework: Framework | None = None,
) -> SimulationReport:
    """Runs a function in virtual time, once for each seed, until it fails.

    With pytest, pass the same arguments to the marker `consul_simulation` instead. Each run gets a
    new cluster and a fork of this process, so nothing that `body` changes in memory outlives it.

    - `seeds`: such as `range(200)`. docs/reference/search.md describes the runs.
    - `regressions`: schedules to run first. Copy each from `FAKE_CONSUL_SCHEDULE` in a report.
    - `servers` to `hcl`: the cluster, as for `start`, but with three servers by default.
    - `options`: other flags of `fake-consul lockstep`, such as `["-config-file", "consul.hcl"]`.
    - `hosts`: names for `localhost`, an agent's machine or an IP address: `{"orders": "c2"}`.
    - `allow_outside`: the real servers that the code may use, such as `["localhost:6379"]` or the
      path of a Unix socket. The runs share them, so they take place one at a time.
    - `time_limit`: the virtual seconds after which a body that hasn't returned fails.
    - `allow_inconclusive`: accepts a test that lacks evidence, such as one without requests.
    - `disabled_rules`: the rules that the code may violate, such as `["no back-off"]`.
    - `simulates_telemetry`: makes the agents collect logs and metrics, which takes longer.
    - `parallel`: false to perform one run at a time, for runs that share a file or a database.

    Raises `SimulationFailed` with the shrunk faults and a timeline, `InconclusiveError`, or
    `FakeConsulError` if the cluster can't start.
    """
    _reject_monkey_patching()

    # Only simulation tests pay for these imports.
    from ._forking import usable_cores
    from ._template import Plan, search
    from ._virtual import overrides

    if local.thread:
        raise FakeConsulError("simulate() can't be called inside a simulation.")
    if isinstance(seeds, int):
        raise TypeError(f"seeds must be a collection, such as range({seeds}) or [{seeds}].")
    if isinstance(regressions, str):
        raise TypeError("regressions must be a list of schedules, so put it in [ ].")
    if isinstance(disabled_rules, str):
        raise TypeError("disabled_rules must be a list of names, so put it in [ ].")
    if not isinstance(hosts or {}, Mapping):
        raise TypeError('hosts must be a dictionary, such as {"consul": "localhost"}.')
    if not 0 < time_limit <= _MAX_TIME_LIMIT:
        raise ValueError("time_limit must be positive, and at most ten years.")

    framework = _framework or _default_framework(body)
    flags = cluster_flags(
        "-",
        default_servers=3,
        servers=servers,
        clients=clients,
        datacenter=datacenter,
        datacenters=datacenters,
        from_=from_,
        instances=instances,
        consul_version=consul_version,
        acl=acl,
        hcl=hcl,
        options=options,
    )
    seeds = list(seeds)
    hash_seed = _INHERITED.get("PYTHONHASHSEED", "")
    begin = dict(
        version=VERSION,
        seeds=seeds,
        regressions=list(regressions),
        remembered=framework.remembered,
        name=framework.name,
        command=(f"PYTHONHASHSEED={hash_seed} " if hash_seed.isdigit() else "") + framework.command,
        advice=_ADVICE,
        allow_inconclusive=allow_inconclusive,
        disabled_rules=list(disabled_rules),
        simulates_telemetry=simulates_telemetry,
    )
    allowlist = Allowlist(allow_outside, hosts or {})
    new_run = partial(Run, hosts=hosts or {}, allowlist=allowlist)
    run = partial(_run_once, body, new_run, time_limit=time_limit, travel=_time_machine().travel)
    plan = Plan(framework, flags, begin, partial(overrides.install, _INHERITED), run)

    share_state = not parallel or allow_outside
    variables = {*os.environ, *framework.environment}
    has_several = len(seeds) > 1 or variables & {"FAKE_CONSUL_SEEDS", "FAKE_CONSUL_TIME"}
    is_debugged = "pydevd" in sys.modules  # By an IDE.
    may_overlap = has_several and not share_state and not is_debugged
    jobs = min(usable_cores(), _MAX_JOBS) if may_overlap else 1
    with allowlist.enforced_on_other_threads():
        outcome = search(plan, jobs)

    verdict, message = outcome.result["verdict"], outcome.result["message"]
    if verdict == "inconclusive" and not allow_inconclusive:
        raise InconclusiveError(f"{message} To accept that, pass allow_inconclusive=True.")
    return SimulationReport(message, dict(sorted(outcome.traces.items())))


def _run_once(
    body: Body,
    new_run: Callable[..., Run],
    simulator: Simulator,
    description: Json,
    folder: Path,
    time_limit: float,
    travel: Any,
) -> tuple[Json, Failure | None]:
    start = parse_time(description["start"]).timestamp()
    with travel(start, tick=False) as clock:
        run = new_run(
            simulator, description, lambda elapsed: clock.move_to(start + elapsed), folder
        )
        sim = Simulation(run)
        random.seed(run.seed)
        return run.execute(partial(body, sim), time_limit), run.scheduler.failure


def _reject_monkey_patching() -> None:
    for patched in (socket.socket, time.sleep):
        library = str(getattr(patched, "__module__", "")).partition(".")[0]
        if library in ("gevent", "eventlet"):
            raise FakeConsulError(
                f"{library} has patched the standard library, so it can't follow virtual time. "
                "Run simulation tests without importing the module that applies the patches."
            )


def _default_framework(body: Body) -> Framework:
    test = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]
    command = ["pytest", test] if test else ["python", *sys.argv]
    return Framework(getattr(body, "__name__", "test"), shlex.join(command))


def _time_machine() -> Any:
    try:
        import time_machine
    except ImportError:
        raise FakeConsulError(
            "Simulation tests need the extra `simulation` of this package, or: "
            "pip install time-machine"
        ) from None

    # Older releases can crash the interpreter once the clock functions are replaced.
    version = metadata.version("time-machine")
    if [int(part) for part in re.findall(r"\d+", version)] < [2, 19]:
        raise FakeConsulError(f"Simulation tests need time-machine 2.19 or later, not {version}.")
    return time_machine
