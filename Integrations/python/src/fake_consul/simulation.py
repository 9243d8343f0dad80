# SPDX-License-Identifier: MIT
"""A running simulation."""

from __future__ import annotations

import json
import secrets
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Callable

from ._control import Control, Undoable
from ._http import request
from ._process import Process
from ._values import parse_time
from .clock import Clock
from .errors import FakeConsulError
from .faults import Faults
from .journal import Journal
from .kv import KV
from .wire import Wire

__tracebackhide__ = True  # pytest shows the test's own line instead of ours


@dataclass(frozen=True)
class Agent:
    """A simulated agent, and where it answers."""

    name: str
    """The name that faults use: `s1`, `c1`."""
    datacenter: str
    is_server: bool
    address: str
    """Host and port of its HTTP API."""
    dns: str | None
    """Host and port of its DNS interface."""

    @property
    def url(self) -> str:
        return "http://" + self.address


class Agents(dict[str, Agent]):
    """The agents by name. In a cluster of more than 60 agents, some have no ports until you ask for them by name."""

    def __init__(self, control: Control, ready: Sequence[dict[str, Any]]) -> None:
        super().__init__((agent["name"], _agent(agent)) for agent in ready)
        self._control = control

    def __missing__(self, name: str) -> Agent:
        try:
            (found,) = self._control.call("POST", "/listeners", {"agents": [name]})
        except FakeConsulError as error:
            raise KeyError(str(error)) from None
        self[name] = _agent(found)
        return self[name]


def _agent(facts: dict[str, Any]) -> Agent:
    return Agent(
        name=facts["name"],
        datacenter=facts["datacenter"],
        is_server=facts["server"],
        address=facts["http"][0],
        dns=next(iter(facts["dns"]), None),
    )


@dataclass(frozen=True)
class Instance:
    """A simulated program that belongs to a service, as it was when you asked for it."""

    name: str
    """The name that faults use, and the ID of its registration: `web-2`."""
    service: str
    address: str
    """Host and port at which it answers. A deployment changes them."""
    agent: str
    """The name of the agent that has its registration."""
    process: str
    """`starting`, `running`, `frozen` or `dead`."""
    since: datetime
    """The virtual time since when the process has been in this state."""
    calls: int
    """The number of calls since then, also of those that found nobody."""
    failed: int
    """The number of calls without an answer or with an error, since the simulation began or the journal was cleared."""
    diagnostic: str
    """What is odd about the calls, such as `212 calls after its death, for 9s`; empty if nothing is."""

    @property
    def url(self) -> str:
        return "http://" + self.address


class Failure(Undoable):
    """A named failure that holds until `undo()` or the end of its `with` block."""

    def __init__(self, control: Control, answer: dict[str, Any]) -> None:
        super().__init__(control, "failures", answer["name"])
        self.name: str = answer["name"]
        self.summary: str = answer["summary"]
        """What a client sees."""


class FakeConsul:
    """A running simulation: one agent, or a cluster. Made by `fake_consul.start()` and by the pytest fixtures."""

    agents: Agents
    """The agents by name."""
    address: str
    """Host and port for your application: those of the first client agent, or of the first server if there is none."""
    environment: dict[str, str]
    """Variables through which Consul's clients and `fake-consul sim` find this simulation: `CONSUL_HTTP_ADDR` ..."""
    seed: int
    """All randomness follows from it. The same seed and the same calls give the same run."""
    clock: Clock
    faults: Faults
    journal: Journal
    kv: KV
    wire: Wire

    def __init__(self, options: Sequence[str], seed: int) -> None:
        self._process = Process(["-sim-seed", str(seed), *options])
        self.seed = seed
        self.environment = self._process.environment
        self.address = self.environment["CONSUL_HTTP_ADDR"]
        self._control = Control(self.environment["CONSUL_SIM_ADDR"], self._process.explain)
        self.agents = Agents(self._control, self._process.ready["agents"])
        self.clock = Clock(self._control)
        self.faults = Faults(self._control)
        self.journal = Journal(self._control)
        self.kv = KV(self._ask_leader)
        self.wire = Wire(self._control)

    @property
    def url(self) -> str:
        """`address` as a URL."""
        return "http://" + self.address

    @property
    def leader(self) -> str | None:
        """The name of the agent that leads the first datacenter, or `None` if nobody does."""
        found = self._leader()
        return found["name"] if found else None

    @property
    def instances(self) -> dict[str, Instance]:
        """The service instances by name, as they are now."""
        found: list[dict[str, Any]] = self._control.call("GET", "/instances")
        return {
            one["name"]: Instance(**{**one, "since": parse_time(one["since"])}) for one in found
        }

    def cluster(self) -> dict[str, Any]:
        """The state of the agents, as `/sim/v1/cluster` returns it. More than 60 are partly in `groups`."""
        state: dict[str, Any] = self._control.call("GET", "/cluster")
        return state

    def wait_until(self, condition: Callable[[], object], timeout: float = 30) -> None:
        """Waits until the condition is true, or raises a `TimeoutError` after this many real seconds."""
        end = time.monotonic() + timeout
        while not condition():
            if time.monotonic() > end:
                hint = (
                    " The clock is paused."
                    if self._control.call("GET", "/clock")["mode"] == "paused"
                    else ""
                )
                raise TimeoutError(f"The condition did not hold within {timeout} s.{hint}")
            time.sleep(0.02)

    def wait_for_leader(self, timeout: float = 30) -> str:
        """Waits until there is a leader, and returns its name."""
        self.wait_until(lambda: self.leader, timeout)
        return self.leader or ""

    def fail(self, name: str) -> Failure:
        """Produces a failure that clients of Consul are known to meet, such as `no-leader` or `index-goes-back`.

        `failures()` lists them.
        """
        return Failure(self._control, self._control.call("POST", "/failures", {"name": name}))

    def failures(self) -> dict[str, str]:
        """The names that `fail` takes, with what a client sees."""
        return {
            failure["name"]: failure["summary"]
            for failure in self._control.call("GET", "/failures")
        }

    def register(
        self,
        name: str,
        *,
        port: int = 0,
        address: str = "",
        tags: Sequence[str] = (),
        status: str = "passing",
    ) -> None:
        """Registers a service whose check is `passing`, `warning` or `critical`. Call it again to change that."""
        check = {"TTL": "87600h", "Status": status}
        service = {
            "Name": name,
            "Port": port,
            "Address": address,
            "Tags": list(tags),
            "Check": check,
        }
        code, answer = self._ask(
            self.address, "PUT", "/v1/agent/service/register", json.dumps(service)
        )
        if code != 200:
            raise FakeConsulError(
                f"{name} was not registered: {code} {answer.decode(errors='replace')}"
            )

    def reset(self) -> None:
        """Begins again with the same seed: no data, no faults, no rules, and a running clock."""
        self._control.call("POST", "/reset", {})
        self.clock.resume()

    def stop(self) -> None:
        """Stops the simulation."""
        self._process.stop()

    def __enter__(self) -> FakeConsul:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _leader(self) -> dict[str, Any] | None:
        agents: list[dict[str, Any]] = self.cluster()["agents"]
        datacenter = agents[0]["datacenter"]
        leaders = (
            a
            for a in agents
            if a["leader"] and a["process"] == "running" and a["datacenter"] == datacenter
        )
        return next(leaders, None)

    def _ask_leader(self, method: str, target: str, body: str | bytes | None) -> tuple[int, bytes]:
        leader = self._leader()
        if leader is None:
            raise FakeConsulError("There is no leader to ask. Wait for one with wait_for_leader().")
        return self._ask(leader["http"], method, target, body)

    def _ask(
        self, address: str, method: str, target: str, body: str | bytes | None
    ) -> tuple[int, bytes]:
        return request(
            address, method, target, body, token=self.environment.get("CONSUL_HTTP_TOKEN", "")
        )


def start(
    *,
    servers: int = 1,
    clients: int | None = None,
    datacenters: Mapping[str, int | str] | None = None,
    instances: Mapping[str, int] | None = None,
    consul_version: str | None = None,
    seed: int | None = None,
    paused: bool = False,
    options: Sequence[str] = (),
) -> FakeConsul:
    """Starts a simulation. Stop it with `stop()`, or use it in a `with` block:

        with fake_consul.start(servers=3) as consul:
            ...

    A cluster gets a client agent for your application to talk to, as in production. So the crash of a server does not
    cut your application off. `clients` gives it more of them, or none.

    - `datacenters`: in place of servers and clients, `{"dc1": 3, "dc2": "3+1"}`: servers, or servers and clients.
    - `instances`: simulated programs that answer, by service: `{"web": 5, "db": 2}`.
    - `consul_version`: the Consul release that the agents behave as, such as `"1.22"`.
    - `seed`: repeats a run. Drawn at random if left out.
    - `paused`: starts with a stopped clock.
    - `options`: of `fake-consul agent`, for instance `["-hcl", "acl { enabled = true }"]`.
    """
    if datacenters is not None:
        shape = [
            "-sim-datacenters",
            ",".join(f"{name}={size}" for name, size in datacenters.items()),
        ]
    else:
        clients = int(servers > 1) if clients is None else clients
        shape = ["-sim-servers", str(servers), "-sim-clients", str(clients)]
    if instances:
        shape += [
            "-sim-instances",
            ",".join(f"{service}={count}" for service, count in instances.items()),
        ]
    if consul_version is not None:
        shape += ["-sim-consul-version", consul_version]
    if paused:
        shape.append("-sim-paused")
    return FakeConsul([*shape, *options], secrets.randbelow(2**32) if seed is None else seed)
