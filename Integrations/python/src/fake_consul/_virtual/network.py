# SPDX-License-Identifier: MIT
"""The state of a run's sockets and host names, which a kernel would keep."""

from __future__ import annotations

import errno
import ipaddress
import itertools
import os
import socket
import weakref
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import lru_cache
from typing import Any

from .._control import Json
from . import dns
from .endpoint import ANY_HOST, LOCALHOST, Address, Endpoint, SocketState, format_address, os_error
from .failures import CallSite, Failure
from .incarnation import Incarnation
from .outside import Allowlist, Outside
from .scheduler import Scheduler, escape

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_ALIASES = {"localhost": LOCALHOST, "::1": LOCALHOST, "": ANY_HOST, "::": ANY_HOST}
_FREE_PORTS = range(61_000, 65_536)
_HTTPS_PORTS = (443, 8501)
_MAX_DATAGRAM_BYTES = 65_507
_MAX_PLACE_LENGTH = 250


def normalized(host: str | bytes) -> str:
    return (host if isinstance(host, str) else host.decode()).lower().removesuffix(".")


@lru_cache
def ip_address(text: str) -> str | None:
    try:
        return str(ipaddress.ip_address(text))
    except ValueError:
        return None


def _file_identity(descriptor: int) -> tuple[int, int]:
    status = os.fstat(descriptor)
    return status.st_dev, status.st_ino


def outside_advice(address: str) -> str:
    return (
        f'To use a real server, pass allow_outside=["{address}"]. '
        "Otherwise, start that server in the test, or replace it with a fake."
    )


def _escape(action: str, address: Address) -> Failure:
    text = format_address(address)
    advice = outside_advice(text)
    if address[1] in _HTTPS_PORTS:
        advice = "TLS is not simulated. Connect with http:// in this test, to Consul at port 8500."
    failure = escape(f"{action} {text}, which is outside the simulation", advice)
    # A traceback would keep the caller's variables alive, including its sockets.
    return replace(failure, traceback=None)


class Network:
    """Turns calls of sockets into the actions of the next step, and its events into their state."""

    def __init__(
        self, scheduler: Scheduler, run: Json, hosts: Mapping[str, str], allowlist: Allowlist
    ) -> None:
        self.scheduler = scheduler
        self.outside = Outside(allowlist)
        self.descriptors: dict[int, Endpoint] = {}
        self.changes = 0
        """The number of times that a socket may have become ready."""
        self._seed = run["seed"]
        self._reports_places = run["final"]
        self._agents: dict[str, Json] = {
            agent[key].lower(): agent for agent in run["agents"] for key in ("node", "name")
        }
        self._hosts = {**allowlist.hosts, **{normalized(k): v.lower() for k, v in hosts.items()}}
        self._domains = tuple("." + normalized(domain) for domain in run["dns_domains"])
        self._agent_ports = [run["agents"][0][key] for key in ("port", "dns_port")]
        self._endpoints: dict[int, Endpoint] = {}
        self._pipes: set[tuple[int, int]] = set()
        self._actions: list[Json] = []
        self._numbers = itertools.count(1)
        self._free_ports = itertools.cycle(_FREE_PORTS)
        self._escapes: dict[Address, Failure] = {}
        self._datagram_escapes: dict[Address, Failure] = {}
        """The failure for each destination of a datagram, if it turns out to be outside."""

    def take_actions(self) -> list[Json]:
        actions, self._actions = self._actions, []
        return actions

    def first_escape(self) -> Failure | None:
        """Returns the first use of an address at which the test never started a server."""
        return next(iter(self._escapes.values()), None)

    def exchange_outside(self) -> bool:
        """Serves the real connections. Returns false if the clock may move."""
        if not (self.outside.connections and self.outside.exchange()):
            return False

        self.changes += 1
        # Later choices must not depend on the number of pieces in which a response has arrived.
        self.scheduler.random.seed(f"{self._seed} {self.scheduler.now} {self.outside.send_count}")
        return True

    # Pipes

    def add_pipe(self, ends: Iterable[int]) -> None:
        self._pipes.update(map(_file_identity, ends))

    def is_pipe(self, descriptor: int) -> bool:
        """Returns true for a pipe that this run has created, even after `os.dup`."""
        try:
            return bool(self._pipes) and _file_identity(descriptor) in self._pipes
        except OSError:
            return False

    # Names

    def host_of(self, process: Incarnation) -> str:
        return str(self._agents[process.agent.lower()]["host"])

    def name_of(self, address: str) -> str | None:
        if _ALIASES.get(address, address) == LOCALHOST:
            return "localhost"
        return next((a["node"] for a in self._agents.values() if a["host"] == address), None)

    def needs_dns(self, host: str | bytes | None) -> bool:
        """Returns true if looking up the host sends a query to an agent, and so takes time."""
        name = normalized(host or "")
        return name.endswith(self._domains) and name not in self._hosts

    def resolve(self, host: str | bytes, family: int = socket.AF_UNSPEC) -> list[str]:
        name = normalized(host)
        if self.needs_dns(name):
            return dns.look_up(name, family)

        target = self._hosts.get(name, name)
        if agent := self._agents.get(target):
            return [agent["host"]]
        if address := _ALIASES.get(target) or ip_address(target):
            return [address]

        self.scheduler.reject(
            f"looked up the host {name!r}",
            f'Declare it with hosts={{"{name}": "localhost"}}, or with the name of an agent in '
            f'place of localhost. To use a real server, pass allow_outside=["{name}:PORT"].',
        )

    # Opening sockets

    def attach(self, sock: socket.socket, endpoint: Endpoint) -> Endpoint:
        """The real socket stays unused. It only provides a descriptor, and keeps options."""
        descriptor = sock.fileno()
        if self.descriptors.get(descriptor) is not endpoint:
            self.close(descriptor)
        endpoint.owner = weakref.ref(sock, lambda _: self.close(descriptor))
        self.descriptors[descriptor] = endpoint
        return endpoint

    def bind(self, endpoint: Endpoint, address: Address) -> None:
        if address[1] and self._is_taken(endpoint, address):
            raise os_error(errno.EADDRINUSE)

        endpoint.local, endpoint.is_bound = address, True
        if endpoint.is_datagram:
            self.listen(endpoint)

    def local_address(self, endpoint: Endpoint) -> Address:
        """Picks a free port only when it is needed, so that a probe for IPv6 uses up none."""
        host, port = endpoint.local
        if endpoint.is_bound and not port:
            ports = itertools.islice(self._free_ports, len(_FREE_PORTS))
            if not (port := next((p for p in ports if not self._listeners(p)), 0)):
                raise os_error(errno.EADDRINUSE)
            endpoint.local = (host, port)
        return endpoint.local

    def _listeners(self, port: int) -> list[Endpoint]:
        return [
            each
            for each in self._endpoints.values()
            if each.local[1] == port and each.state is SocketState.LISTENING
        ]

    def _is_taken(self, endpoint: Endpoint, address: Address) -> bool:
        host, port = address
        return port in self._agent_ports or any(
            not other.process.is_dead
            and other.is_datagram == endpoint.is_datagram
            and other.process.agent == endpoint.process.agent
            and (other.local[0] == host or ANY_HOST in (host, other.local[0]))
            for other in self._listeners(port)
        )

    def listen(self, endpoint: Endpoint) -> None:
        """Starts to receive connections or datagrams."""
        if endpoint.state is not SocketState.NEW:
            return

        endpoint.is_bound = True
        if self._is_taken(endpoint, address := self.local_address(endpoint)):
            raise os_error(errno.EADDRINUSE)

        endpoint.state = SocketState.LISTENING
        self._begin("bind" if endpoint.is_datagram else "listen", endpoint, address)
        for host in (address[0], LOCALHOST, ANY_HOST):
            self._escapes.pop((host, address[1]), None)

    def connect(self, endpoint: Endpoint, address: Any, keep_alive: Json | None) -> None:
        endpoint.peer = address
        if endpoint.is_datagram:
            # This sends nothing. It is also the usual way to find the machine's own address.
            if not endpoint.is_bound:
                host = LOCALHOST if address[0] == LOCALHOST else self.host_of(endpoint.process)
                endpoint.local, endpoint.is_bound = (host, 0), True
        elif self.outside.allows(address):
            self.changes += 1
            endpoint.state = SocketState.CONNECTED
            endpoint.local, endpoint.is_bound = (LOCALHOST, 0), True
            if code := self.outside.connect(endpoint, address):
                endpoint.fail(code)
        else:
            endpoint.state = SocketState.CONNECTING
            endpoint.if_outside = _escape("connected to", address)
            self._begin("connect", endpoint, address, keep_alive=keep_alive)

    # Using sockets

    def send(self, endpoint: Endpoint, data: bytes, address: Any) -> None:
        if endpoint.partner:
            self.changes += 1
            endpoint.partner.receive(data)
        elif self.outside.allows(address) and (endpoint.is_datagram or not endpoint.number):
            self.outside.send(endpoint, data, address)
        elif endpoint.is_datagram:
            self._send_datagram(endpoint, data, address)
        else:
            self._act("send", endpoint, data=b64encode(data).decode())

    def _send_datagram(self, endpoint: Endpoint, data: bytes, address: Address) -> None:
        if len(data) > _MAX_DATAGRAM_BYTES:
            raise os_error(errno.EMSGSIZE)
        if address not in self._datagram_escapes:
            self._datagram_escapes[address] = _escape("sent a datagram to", address)

        self.listen(endpoint)
        host, port = address
        self._act("send_to", endpoint, host=host, port=port, data=b64encode(data).decode())

    def set_keep_alive(self, endpoint: Endpoint, keep_alive: Json | None) -> None:
        if endpoint.state in (SocketState.CONNECTING, SocketState.CONNECTED):
            self._act("keep_alive", endpoint, keep_alive=keep_alive)

    def end_input(self, endpoint: Endpoint) -> None:
        endpoint.has_input_ended = True
        self.changes += 1

    def end_output(self, endpoint: Endpoint) -> None:
        endpoint.has_output_ended = True
        if endpoint.partner:
            self.end_input(endpoint.partner)
        self.outside.end_output(endpoint)
        self._act("shutdown", endpoint)

    def close(self, descriptor: int) -> None:
        if endpoint := self.descriptors.pop(descriptor, None):
            for closed in (endpoint, *endpoint.backlog):
                self._close(closed)

    def _close(self, endpoint: Endpoint) -> None:
        endpoint.owner = None
        if endpoint.partner:
            self.end_input(endpoint.partner)
            endpoint.partner.has_output_ended = True
        self.outside.close(endpoint)
        self._act("close", endpoint)
        if endpoint.number:
            del self._endpoints[endpoint.number]

    def _begin(self, action: str, endpoint: Endpoint, address: Address, **fields: Any) -> None:
        host, port = address
        endpoint.number = next(self._numbers)
        self._endpoints[endpoint.number] = endpoint
        self._act(action, endpoint, host=host, port=port, process=endpoint.process.name, **fields)

    def _act(self, action: str, endpoint: Endpoint, **fields: Any) -> None:
        if self._reports_places and action in ("connect", "send"):
            place = CallSite().with_libraries()[:_MAX_PLACE_LENGTH]
            fields["place"] = place.encode(errors="replace").decode() or None
        if endpoint.number:
            self._actions.append({"action": action, "socket": endpoint.number, **fields})

    # Events

    def handle(self, event: Json) -> None:
        self.changes += 1
        kind, address = event["event"], (event.get("host", ""), event.get("port", 0))
        if kind == "outside":
            return self._record_escape(address, self._datagram_escapes[address])
        if not (endpoint := self._endpoints.get(event["socket"])):
            return

        if kind in ("data", "datagram"):
            endpoint.receive(b64decode(event["data"]), address)
        elif kind == "connected":
            endpoint.state, endpoint.local = SocketState.CONNECTED, address
        elif kind == "eof":
            endpoint.has_input_ended = True
        elif event.get("timed_out"):
            endpoint.fail(errno.ETIMEDOUT)
        elif kind == "reset":
            endpoint.fail(errno.ECONNRESET)
        elif kind in ("refused", "unreachable"):
            endpoint.fail(errno.ECONNREFUSED)
            if event.get("outside") and endpoint.if_outside:
                self._record_escape(endpoint.peer, endpoint.if_outside)
        elif kind == "accepted":
            self._accept(endpoint, event["connection"], address)

    def _record_escape(self, address: Address, failure: Failure) -> None:
        # A server may have started while the event was on its way.
        if address[0] != LOCALHOST or not self._listeners(address[1]):
            self._escapes.setdefault(address, failure)

    def _accept(self, listener: Endpoint, number: int, client: Address) -> None:
        host, port = listener.local
        if host == ANY_HOST:
            host = LOCALHOST if client[0] == LOCALHOST else self.host_of(listener.process)

        accepted = self._endpoints[number] = Endpoint(listener.process)
        accepted.number, accepted.state = number, SocketState.CONNECTED
        accepted.local, accepted.peer = (host, port), client
        listener.backlog.append(accepted)
