# SPDX-License-Identifier: MIT
"""A running simulation."""

from __future__ import annotations

import asyncio
import json
import os
import secrets
import sys
import time
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any, Callable, Literal

from . import _environment
from ._agent import Agent
from ._certificates import Certificates
from ._conditions import Condition
from ._control import Control, HTTPControl, Json, Rejected
from ._http import Response
from ._process import Process
from ._values import (
    Duration,
    duration_text,
    parse_time,
    path_text,
    require_list,
    require_type,
    to_seconds,
)
from ._waiting import async_form, require_no_loop
from .clock import Clock
from .committed import CommittedData, Session, session_from
from .errors import FakeConsulError, InconclusiveError
from .faults import Faults
from .journal import Journal
from .kv import KV

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_POLL_INTERVAL = 0.02

default_seed: int | None = None
"""The seed from pytest's command line."""


class Agents(dict[str, Agent]):
    """The agents by name. With more than 60 agents, some get ports only on first access."""

    def __init__(self, control: Control, ready: Sequence[dict[str, Any]]) -> None:
        super().__init__((agent["name"], _agent(agent)) for agent in ready)
        self._control = control

    def __missing__(self, name: str) -> Agent:
        try:
            (found,) = self._control.call("POST", "/listeners", {"agents": [name]})
        except Rejected as error:
            raise KeyError(str(error)) from None
        self[name] = _agent(found)
        return self[name]

    def get(self, name: str, default: Any = None, /) -> Any:
        """Returns the agent, or `default` if the simulation has no agent with this name."""
        try:
            return self[name]
        except KeyError:
            return default


def _agent(fields: dict[str, Any]) -> Agent:
    return Agent(
        name=fields["name"],
        datacenter=fields["datacenter"],
        is_server=fields["server"],
        address=fields["http"][0],
        dns=next(iter(fields["dns"]), None),
        https_address=next(iter(fields["https"]), None),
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
    datacenter: str
    process: str
    """`starting`, `running`, `frozen` or `dead`."""
    listen_error: str
    """Why the process is dead if it failed to listen, for example on a taken port. Else empty."""
    health: str
    """Its health in Consul's catalog: `passing`, `warning`, `critical` or `not_registered`."""
    health_reason: str
    """Why it is not passing, or why Consul's entry is out of date. Else empty."""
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


class Cluster(ABC):
    """The agents, data and faults of a simulation, in real or in virtual time."""

    agents: dict[str, Agent]
    """The agents by name."""
    faults: Faults
    journal: Journal
    kv: KV
    committed: CommittedData
    """The data that the first datacenter has committed up to now."""

    def __init__(self, control: Control, agents: dict[str, Agent]) -> None:
        self._control = control
        self.agents = agents
        self.faults = Faults(control)
        self.journal = Journal(control)
        self.kv = KV(self._request_leader)
        self.committed = CommittedData(self._read_committed)

    def committed_in(self, datacenter: str) -> CommittedData:
        """Like `committed`, for another datacenter."""
        return CommittedData(partial(self._read_committed, datacenter=datacenter))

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

    def token_for(self, rules: str) -> str:
        """Returns the secret of an ACL token with these rules, in HCL or JSON.

        It works at once at every agent, and equal rules share one token. Raises `FakeConsulError`
        if the rules are invalid, or ACLs are disabled.
        """
        return str(self._control.call("POST", "/tokens", {"rules": rules})["token"])

    def register(
        self,
        name: str,
        *,
        id: str | None = None,
        port: int = 0,
        address: str = "",
        tags: Sequence[str] = (),
        meta: Mapping[str, str] | None = None,
        status: str = "passing",
        output: str | None = None,
        agent: str | Agent | None = None,
        datacenter: str | None = None,
    ) -> str:
        """Registers an instance, or replaces the one with the same ID. Returns the ID.

        The default ID consists of the name, the address and the port, such as `web-8000`. So
        another address or port is another instance. The `status` of its check is `passing`,
        `warning` or `critical`, or `none` for an instance without a check.

        A new instance belongs to `agent`, such as `"c2"`. The default is the first running client
        agent of the datacenter, or else its first running server. As in Consul, the agent accepts
        the instance without a leader, and syncs it later.
        """
        require_list(tags, "tags")
        service = {
            "name": name,
            "id": id,
            "port": port,
            "address": address,
            "tags": tags,
            "meta": meta,
            "status": status,
            "output": output,
            "agent": agent,
            "datacenter": datacenter,
        }
        return str(self._control.call("POST", "/services", service, waits="register")["id"])

    def set_health(
        self,
        id: str,
        status: str,
        *,
        output: str | None = None,
        agent: str | Agent | None = None,
        datacenter: str | None = None,
    ) -> None:
        """Makes any instance `passing`, `warning` or `critical`, also one of your application.

        Its probes and heartbeats no longer change the status, until it registers again, its agent
        restarts, or you pass `auto`. If several instances have the ID, name the `agent` or the
        `datacenter`. Raises `FakeConsulError` if no instance has it.
        """
        health = {"status": status, "output": output, "node": agent, "datacenter": datacenter}
        self._control.call("PUT", "/health/" + path_text(id, "The ID"), health, waits="set_health")

    def deregister(
        self, id: str, *, agent: str | Agent | None = None, datacenter: str | None = None
    ) -> None:
        """Removes any instance. The arguments select it as those of `set_health` do."""
        path, place = (
            "/services/" + path_text(id, "The ID"),
            {"node": agent, "datacenter": datacenter},
        )
        self._control.call("DELETE", path, query=place, waits="deregister")

    def hold_lock(
        self,
        key: str,
        value: str | bytes | None = None,
        *,
        name: str | None = None,
        flags: int | None = None,
        lock_delay: Duration | None = None,
        datacenter: str | None = None,
    ) -> str:
        """Acquires a key's lock with a new session, as a rival would. Returns the session's ID.

        The session never expires, and `end_session` releases the lock. By default, the key keeps
        its value, and there is no lock-delay. Raises `FakeConsulError` if the lock is not free.
        """
        lock = {
            "key": key,
            "value": value,
            "name": name,
            "flags": flags,
            "lock_delay": duration_text(lock_delay),
            "datacenter": datacenter,
        }
        return str(self._control.call("POST", "/locks", lock, waits="hold_lock")["id"])

    def end_session(self, session: str | Session) -> None:
        """Invalidates a session of any datacenter, with its lock-delay. Raises if there is none."""
        id = session.id if isinstance(session, Session) else session
        path = "/sessions/" + path_text(id, "The session's ID")
        self._control.call("DELETE", path, waits="end_session")

    def sessions(self, *, datacenter: str | None = None) -> list[Session]:
        """Returns the sessions and their locks, oldest first. It works without a leader."""
        found = self._control.call("GET", "/sessions", query={"datacenter": datacenter})
        return [session_from(fields) for fields in found]

    register_async = async_form(register)
    set_health_async = async_form(set_health)
    deregister_async = async_form(deregister)
    hold_lock_async = async_form(hold_lock)
    end_session_async = async_form(end_session)

    @abstractmethod
    def _read_committed(self, **query: str | bool) -> Json:
        """Returns the committed keys, instances and sessions that the query selects."""

    @abstractmethod
    def _request_leader(self, method: str, target: str, body: bytes | None, waits: str) -> Response:
        """Sends a request of `kv`, whose method `waits` has an async form."""

    def _ready_leader(self) -> str | None:
        found = self._leader()
        if found and 0 < found["raft"]["commit_index"] <= found["raft"]["applied_index"]:
            return str(found["name"])
        return None

    def _leader(self) -> dict[str, Any] | None:
        agents: list[dict[str, Any]] = self.cluster()["agents"]
        datacenter = agents[0]["datacenter"]
        leaders = (
            a
            for a in agents
            if a["leader"] and a["process"] == "running" and a["datacenter"] == datacenter
        )
        # A deposed leader considers itself the leader until it learns of the new term.
        return max(leaders, key=lambda agent: agent["raft"]["term"], default=None)


class FakeConsul(Cluster):
    """A running simulation of one agent or a cluster, from `fake_consul.start()` or a fixture."""

    address: str
    """The address for your application: the first client agent's, or else the first server's."""
    environment: dict[str, str]
    """The variables, such as `CONSUL_HTTP_ADDR`, that point clients and `fake-consul sim` here.

    They have no ACL token.
    """
    token: str
    """The management token. It is empty without ACLs."""
    seed: int
    """The random seed. The same seed and the same calls produce the same run."""
    clock: Clock

    def __init__(
        self, options: Sequence[str], seed: int, https: bool, allow_inconclusive: bool
    ) -> None:
        self._certificates = Certificates() if https else None
        tls = self._certificates.flags if self._certificates else []
        try:
            self._process = Process(["-sim-seed", str(seed), *tls, *options])
        except BaseException:
            self._remove_certificates()
            raise

        self.seed = seed
        self.token = self._process.token
        self.environment = self._process.environment
        self.address = self.environment["CONSUL_HTTP_ADDR"]
        control = self._http = HTTPControl(self.environment["CONSUL_SIM_ADDR"], self._process)
        super().__init__(control, Agents(control, self._process.ready["agents"]))
        self.faults._allow_inconclusive = allow_inconclusive
        self.clock = Clock(control)

    @property
    def host(self) -> str:
        """The IP address of `address`."""
        return self._default_agent.host

    @property
    def port(self) -> int:
        """The port of `address`."""
        return self._default_agent.port

    @property
    def url(self) -> str:
        """`address` as a URL."""
        return "http://" + self.address

    @property
    def dns_address(self) -> str:
        """Host and port of the same agent's DNS interface. Raises if DNS is disabled."""
        if (address := self._default_agent.dns) is None:
            raise FakeConsulError("The simulation doesn't serve DNS, because ports.dns is -1.")
        return address

    @property
    def dns_port(self) -> int:
        """The port of `dns_address`."""
        return int(self.dns_address.rpartition(":")[2])

    @property
    def datacenter(self) -> str:
        """The name of the same agent's datacenter."""
        return self._default_agent.datacenter

    @property
    def https_url(self) -> str:
        """The URL of the same agent's HTTPS API. Raises `FakeConsulError` if it has none."""
        if (address := self._default_agent.https_address) is None:
            raise FakeConsulError("The simulation doesn't serve HTTPS. Start it with https=True.")
        return "https://" + address

    @property
    def ca_file(self) -> str:
        """The path of the PEM file that clients must trust. It needs `https=True`."""
        if self._certificates is None:
            raise FakeConsulError("The simulation has no CA file. Start it with https=True.")
        return self._certificates.ca_file

    @property
    def _default_agent(self) -> Agent:
        return next(agent for agent in self.agents.values() if agent.address == self.address)

    def wait_until(self, condition: Callable[[], object], timeout: Duration = 30) -> None:
        """Waits until the condition is true. Raises `TimeoutError` after `timeout` real seconds.

        The condition's result counts as in an `if`. A failed assertion, a `KeyError` and an
        `IndexError` count as false, so `lambda: sim.kv["done"] == b"1"` waits for the key. On a
        running asyncio loop, this raises `FakeConsulError`: use `wait_until_async`.
        """
        require_no_loop("wait_until")
        checked, end = Condition(condition, waits=True), time.monotonic() + to_seconds(timeout)
        while not checked.is_true("Use `await wait_until_async(...)`."):
            self._require_time_left(end, timeout, checked)
            time.sleep(_POLL_INTERVAL)

    async def wait_until_async(
        self, condition: Callable[[], object], timeout: Duration = 30
    ) -> None:
        """Like `wait_until`, but lets other asyncio tasks run. The condition may be `async`."""
        checked, end = Condition(condition, waits=True), time.monotonic() + to_seconds(timeout)
        while True:
            result = checked.start()
            if not isinstance(result, bool):
                limit = max(end - time.monotonic(), _POLL_INTERVAL)
                try:
                    result = await asyncio.wait_for(checked.finish(result), limit)
                except asyncio.TimeoutError:
                    self._require_time_left(end, timeout, checked)
                    raise  # It is the condition's own timeout.
            if result:
                return

            self._require_time_left(end, timeout, checked)
            await asyncio.sleep(_POLL_INTERVAL)

    def wait_for_leader(self, timeout: Duration = 30) -> str:
        """Waits until there is a leader that has replayed its log, and returns its name.

        On a running asyncio loop, it raises `FakeConsulError`: use `wait_for_leader_async`.
        """
        require_no_loop("wait_for_leader")
        end = time.monotonic() + to_seconds(timeout)
        while not (leader := self._ready_leader()):
            self._require_time_left(end, timeout)
            time.sleep(_POLL_INTERVAL)
        return leader

    async def wait_for_leader_async(self, timeout: Duration = 30) -> str:
        """Like `wait_for_leader`, but lets other asyncio tasks run."""
        end = time.monotonic() + to_seconds(timeout)
        while not (leader := self._ready_leader()):
            self._require_time_left(end, timeout)
            await asyncio.sleep(_POLL_INTERVAL)
        return leader

    def reset(self) -> None:
        """Restarts with the same seed: no data, no faults, and a clock that runs in real time."""
        self.clock.resume()
        self._control.call("POST", "/reset", {})

    def stop(self) -> None:
        """Stops the simulation, and restores the environment variables."""
        _environment.withdraw(self)
        self._process.stop()
        self._remove_certificates()

    def __enter__(self) -> FakeConsul:
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        try:
            if error_type is None:
                self._require_evidence()
            elif issubclass(error_type, Exception):
                print(f"fake-consul: seed {self.seed}", self._describe(), sep="\n", file=sys.stderr)
        finally:
            self.stop()

    def _remove_certificates(self) -> None:
        if self._certificates:
            self._certificates.remove()

    def _require_evidence(self) -> None:
        """Raises if the process has died, or a fault has had no effect."""
        if self._process.has_died:
            raise FakeConsulError(f"The simulation exited unexpectedly. {self._process.explain()}")
        if self._process.is_running and (gap := self.faults._gap()):
            raise InconclusiveError(
                f"INCONCLUSIVE: {gap}. To accept that, pass allow_inconclusive=True to the marker "
                "fake_consul, or to start()."
            )

    def _describe(self) -> str:
        """Returns the faults, requests, failing checks and log lines for a failure's report."""
        try:
            return str(self._control.call("GET", "/test/report")["text"])
        except FakeConsulError as error:
            return str(error)

    def _require_time_left(
        self, end: float, timeout: Duration, condition: Condition | None = None
    ) -> None:
        self._process.require_running()
        if time.monotonic() < end:
            return

        message = f"The condition was not met within {duration_text(timeout)}."
        if condition and condition.has_returned_none:
            message += " It returned None."
        if self._control.call("GET", "/clock")["mode"] == "paused":
            message += " The clock is paused."
        raise TimeoutError(message) from (condition.error if condition else None)

    def _read_committed(self, **query: str | bool) -> Json:
        data: Json = self._control.call("GET", "/committed", query=query)
        return data

    def _request_leader(self, method: str, target: str, body: bytes | None, waits: str) -> Response:
        return self._http.request(method, "/sim/v1/leader" + target, body, waits)


def start(
    *,
    servers: int | None = None,
    clients: int | None = None,
    datacenter: str | None = None,
    datacenters: Mapping[str, int | str] | None = None,
    from_: str | os.PathLike[str] | None = None,
    instances: Mapping[str, int] | None = None,
    consul_version: str | None = None,
    seed: int | None = None,
    acl: Literal["deny", "allow"] | None = None,
    seed_data: str | os.PathLike[str] | None = None,
    port: int | None = None,
    https: bool = False,
    hcl: str | None = None,
    paused: bool = False,
    allow_inconclusive: bool = False,
    options: Sequence[str] = (),
) -> FakeConsul:
    """Starts a simulation. Stop it with `stop()`, or use it in a `with` block:

        with fake_consul.start(servers=3) as sim:
            ...

    Until it stops, `CONSUL_HTTP_ADDR` is its address, and other `CONSUL_` variables are hidden.

    As in production, a cluster has a client agent for your application to talk to, so a server
    crash doesn't disconnect it. Use `clients` to get more client agents, or none.

    - `servers`: by default 1, or as many as your production files expect.
    - `datacenter`: the datacenter's name. The default is `dc1`.
    - `datacenters`: replaces `servers` and `clients`. `{"dc1": 3, "dc2": "3+1"}` has three servers
      in each datacenter, and a client agent in dc2.
    - `from_`: a snapshot, a topology file or the URL of an agent. The simulation is then a copy
      of that datacenter, and `servers` and `clients` are ignored. Its tokens get new secrets,
      unless `options` has `-sim-keep-tokens`.
    - `instances`: the number of simulated instances per service: `{"web": 5, "db": 2}`.
    - `consul_version`: the Consul release to simulate, such as `"1.22"`.
    - `seed`: reproduces a run. Random by default.
    - `acl`: enables ACLs with this default policy. Your code is anonymous until you give it a token
      from `token_for`, or the management token `token`.
    - `seed_data`: a folder with the keys, services and ACLs to start with.
    - `port`: a fixed port for `address`, such as 8500. Such tests can't run in parallel.
    - `https`: every agent also serves HTTPS. Give your client `https_url` and `ca_file`.
    - `hcl`: settings for all agents, such as `'session_ttl_min = "1s"'`.
    - `paused`: starts with the clock paused.
    - `allow_inconclusive`: accepts faults that are known to have had no effect.
    - `options`: other flags of `fake-consul run`, such as `["-config-file", "server.hcl"]`.
    """
    if os.environ.get("FAKE_CONSUL_ENCLOSING"):
        raise FakeConsulError(
            "The tests run inside `fake-consul run` or a scenario, whose faults would not reach "
            "this fixture's cluster. Run pytest directly, or connect to CONSUL_HTTP_ADDR without "
            "the fixture. To start a second cluster anyway, unset FAKE_CONSUL_ENCLOSING."
        )

    flags = cluster_flags(
        "-sim-",
        default_servers=1,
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
    own_flags = []
    if seed_data is not None:
        own_flags.append(f"-sim-seed-data={os.fspath(seed_data)}")
    if port is not None:
        own_flags.append(f"-sim-port={port}")
    if paused:
        own_flags.append("-sim-paused")
    if seed is None:
        seed = secrets.randbelow(2**32) if default_seed is None else default_seed

    simulation = FakeConsul([*own_flags, *flags], seed, https, allow_inconclusive)
    _environment.export(simulation)
    return simulation


def cluster_flags(
    prefix: str,
    *,
    default_servers: int,
    servers: int | None,
    clients: int | None,
    datacenter: str | None,
    datacenters: Mapping[str, int | str] | None,
    from_: str | os.PathLike[str] | None,
    instances: Mapping[str, int] | None,
    consul_version: str | None,
    acl: str | None,
    hcl: str | None,
    options: Sequence[str],
) -> list[str]:
    """Returns the flags for these arguments of `start`. `prefix` depends on the command."""
    require_list(options, "options")
    for name, value, kind, example in [
        ("datacenter", datacenter, str, 'text, such as "eu"'),
        ("datacenters", datacenters, Mapping, 'a dictionary, such as {"dc1": 3, "dc2": 1}'),
        ("instances", instances, Mapping, 'a dictionary, such as {"web": 3}'),
        ("consul_version", consul_version, str, 'text, such as "1.20"'),
        ("hcl", hcl, str, "text"),
    ]:
        if value is not None:
            require_type(value, kind, f"{name} must be {example}")

    values: dict[str, object] = {"consul-version": consul_version, "acl": acl}
    if datacenters is not None:
        values["datacenters"] = ",".join(f"{name}={size}" for name, size in datacenters.items())
    elif from_ is None:
        values.update(servers=servers, clients=clients)

    if from_ is not None:
        values["from"] = os.fspath(from_)
    if instances:
        values["instances"] = ",".join(f"{name}={count}" for name, count in instances.items())

    flags = [f"{prefix}{name}={value}" for name, value in values.items() if value is not None]
    if datacenter is not None:
        flags += ["-hcl", f"datacenter = {json.dumps(datacenter)}"]
    if hcl is not None:
        flags += ["-hcl", hcl]
    return [*flags, default_size_flag(default_servers), *map(str, options)]


def default_size_flag(servers: int) -> str:
    """Returns the flag for the cluster's size if neither arguments nor files give one."""
    return f"-hcl=simulation {{ default_servers = {servers} }}"
