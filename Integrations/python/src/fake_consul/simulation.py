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

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


@dataclass(frozen=True)
class Agent:
    """A simulated agent and its addresses."""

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
    """The agents by name. With more than 60 agents, some get ports only on first access."""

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


def _agent(fields: dict[str, Any]) -> Agent:
    return Agent(
        name=fields["name"],
        datacenter=fields["datacenter"],
        is_server=fields["server"],
        address=fields["http"][0],
        dns=next(iter(fields["dns"]), None),
    )


@dataclass(frozen=True)
class Instance:
    """A snapshot of a simulated service instance."""

    name: str
    """The name that faults use, and the ID of its registration: `web-2`."""
    service: str
    address: str
    """Its host and port. A deployment changes them."""
    agent: str
    """The name of the agent that it is registered with."""
    process: str
    """`starting`, `running`, `frozen` or `dead`."""
    since: datetime
    """The virtual time at which the process entered this state."""
    calls: int
    """The number of calls since then, including calls while it was down."""
    failed: int
    """The number of failed calls since the simulation started or the journal was cleared."""
    diagnostic: str
    """A remark about unusual calls, such as calls after a crash. Empty if there is none."""

    @property
    def url(self) -> str:
        return "http://" + self.address


class Failure(Undoable):
    """A named failure that is active until `undo()` or the end of its `with` block."""

    def __init__(self, control: Control, response: dict[str, Any]) -> None:
        super().__init__(control, "failures", response["name"])
        self.name: str = response["name"]
        self.summary: str = response["summary"]
        """What a client sees."""


class FakeConsul:
    """A running simulation of one agent or a cluster, from `fake_consul.start()` or a fixture."""

    agents: Agents
    """The agents by name."""
    address: str
    """The address for your application: the first client agent's, or else the first server's."""
    environment: dict[str, str]
    """The variables, such as `CONSUL_HTTP_ADDR`, that point clients and `fake-consul sim` here."""
    seed: int
    """The random seed. The same seed and the same calls produce the same run."""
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
        self.kv = KV(self._request_leader)
        self.wire = Wire(self._control)

    @property
    def url(self) -> str:
        """`address` as a URL."""
        return "http://" + self.address

    @property
    def leader(self) -> str | None:
        """The name of the first datacenter's leader, or `None` if it has none."""
        found = self._leader()
        return found["name"] if found else None

    @property
    def instances(self) -> dict[str, Instance]:
        """The current service instances by name."""
        found: list[dict[str, Any]] = self._control.call("GET", "/instances")
        return {
            item["name"]: Instance(**{**item, "since": parse_time(item["since"])}) for item in found
        }

    def cluster(self) -> dict[str, Any]:
        """Returns `/sim/v1/cluster`. With more than 60 agents, some are summarized in `groups`."""
        state: dict[str, Any] = self._control.call("GET", "/cluster")
        return state

    def wait_until(self, condition: Callable[[], object], timeout: float = 30) -> None:
        """Waits until the condition is true. Raises `TimeoutError` after `timeout` real seconds."""
        end = time.monotonic() + timeout
        while not condition():
            if time.monotonic() > end:
                hint = (
                    " The clock is paused."
                    if self._control.call("GET", "/clock")["mode"] == "paused"
                    else ""
                )
                raise TimeoutError(f"The condition was not met within {timeout}s.{hint}")
            time.sleep(0.02)

    def wait_for_leader(self, timeout: float = 30) -> str:
        """Waits until there is a leader, and returns its name."""
        self.wait_until(lambda: self.leader, timeout)
        return self.leader or ""

    def fail(self, name: str) -> Failure:
        """Injects a named failure, such as `no-leader`. `failures()` lists all names."""
        return Failure(self._control, self._control.call("POST", "/failures", {"name": name}))

    def failures(self) -> dict[str, str]:
        """Returns the names that `fail()` accepts, each with a description."""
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
        """Registers or updates a service whose check is `passing`, `warning` or `critical`."""
        check = {"TTL": "87600h", "Status": status}
        service = {
            "Name": name,
            "Port": port,
            "Address": address,
            "Tags": list(tags),
            "Check": check,
        }
        code, body = self._request(
            self.address, "PUT", "/v1/agent/service/register", json.dumps(service)
        )
        if code != 200:
            raise FakeConsulError(
                f"{name} was not registered: {code} {body.decode(errors='replace')}"
            )

    def reset(self) -> None:
        """Restarts with the same seed: no data, no faults, no rules, and a running clock."""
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

    def _request_leader(
        self, method: str, target: str, body: str | bytes | None
    ) -> tuple[int, bytes]:
        leader = self._leader()
        if leader is None:
            raise FakeConsulError("There is no leader. Wait for one with wait_for_leader().")
        return self._request(leader["http"], method, target, body)

    def _request(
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

    As in production, a cluster has a client agent for your application to talk to, so a server
    crash doesn't disconnect it. Use `clients` to get more client agents, or none.

    - `datacenters`: replaces `servers` and `clients`. `{"dc1": 3, "dc2": "3+1"}` has three servers
      in each datacenter, and a client agent in dc2.
    - `instances`: the number of simulated instances per service: `{"web": 5, "db": 2}`.
    - `consul_version`: the Consul release to simulate, such as `"1.22"`.
    - `seed`: reproduces a run. Random by default.
    - `paused`: starts with the clock paused.
    - `options`: flags of `fake-consul agent`, such as `["-hcl", "acl { enabled = true }"]`.
    """
    if datacenters is not None:
        topology = [
            "-sim-datacenters",
            ",".join(f"{name}={size}" for name, size in datacenters.items()),
        ]
    else:
        clients = int(servers > 1) if clients is None else clients
        topology = ["-sim-servers", str(servers), "-sim-clients", str(clients)]

    if instances:
        topology += [
            "-sim-instances",
            ",".join(f"{service}={count}" for service, count in instances.items()),
        ]

    if consul_version is not None:
        topology += ["-sim-consul-version", consul_version]
    if paused:
        topology.append("-sim-paused")

    return FakeConsul([*topology, *options], secrets.randbelow(2**32) if seed is None else seed)
