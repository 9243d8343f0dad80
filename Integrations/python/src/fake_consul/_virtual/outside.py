# SPDX-License-Identifier: MIT
"""Real connections to the addresses in `allow_outside`.

Their data moves only while all threads wait, one connection at a time, and the clock stands still
until the response is there. So the speed of a server doesn't affect a run.
"""

from __future__ import annotations

import _socket
import errno
import select
import socket
import threading
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import partialmethod
from select import poll as _real_poll
from time import monotonic as _real_monotonic
from typing import Any

from ..errors import FakeConsulError
from .endpoint import LOCALHOST, Endpoint, format_address, os_error
from .failures import CallSite

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# These are real seconds.
_IO_TIMEOUT = 10.0
RESPONSE_TIMEOUT = 3.0
"""The longest wait for slow responses at one instant. A command such as BLPOP may never get one."""
_SLOW_RESPONSE = 0.05
# Nothing tells whether an event loop has a whole response, so a pause counts as its end.
_PAUSE = 0.01
_PAUSE_AFTER_BULK = 0.25

_ADDRESSING_METHODS = ("connect", "connect_ex", "sendto")
_BULK_BYTES = 8_192
_CHUNK_BYTES = 1 << 20


class Allowlist:
    """The addresses in `allow_outside`. Their names are looked up once, before the first run."""

    def __init__(self, entries: Iterable[str], declared: Mapping[str, str]) -> None:
        self.hosts: dict[str, str] = {}
        self.targets: dict[Any, list[tuple[int, Any]]] = {}
        """The real families and addresses for each address in the simulation."""
        if isinstance(entries, str):
            raise TypeError(f"allow_outside must be a list, such as [{entries!r}].")
        for entry in entries:
            self._add(entry, declared)

    def _add(self, entry: str, declared: Mapping[str, str]) -> None:
        if entry.startswith("/"):
            self.targets[entry] = [(socket.AF_UNIX, entry)]
            return

        host, _, port = entry.rpartition(":")
        if not (host and "/" not in host and port.isdecimal() and 0 < int(port) < 65_536):
            raise ValueError(f"allow_outside takes host:port or an absolute path, not {entry!r}.")

        host = host.strip("[]")
        try:
            found = socket.getaddrinfo(declared.get(host, host), port, type=socket.SOCK_STREAM)
        except socket.gaierror as error:
            raise FakeConsulError(f"allow_outside: can't look up {host!r}: {error}") from None

        targets: list[tuple[int, Any]] = sorted((each[0], each[4]) for each in found)
        first = targets[0][1][0]
        address = self.hosts.setdefault(host.lower(), LOCALHOST if first == "::1" else first)
        self.targets[address, int(port)] = targets

    def has(self, address: Any) -> bool:
        if isinstance(address, tuple):
            address = (self.hosts.get(address[0], address[0]), address[1])
        real = (target[:2] for targets in self.targets.values() for _, target in targets)
        return address in self.targets or address in real

    @contextmanager
    def enforced_on_other_threads(self) -> Iterator[None]:
        """A thread from before the test keeps running in this process, in real time."""
        attempts: list[str] = []

        def guarded(sock: socket.socket, real: Any, *args: Any) -> Any:
            if self.has(address := args[-1]):
                return real(sock, *args)
            text = format_address(address[:2]) if isinstance(address, tuple) else address
            attempts[:] = [
                f"The thread {threading.current_thread().name!r} is from before the test, and "
                f"tried to reach the real {text} at {CallSite().with_libraries()}. "
                f'Start it in the test, or pass allow_outside=["{text}"].'
            ]
            raise os_error(errno.EACCES)

        with ExitStack() as stack:
            for name in _ADDRESSING_METHODS:
                real = getattr(socket.socket, name)
                if name in vars(socket.socket):
                    stack.callback(setattr, socket.socket, name, real)
                else:
                    stack.callback(delattr, socket.socket, name)
                setattr(socket.socket, name, partialmethod(guarded, real))
            yield
        if attempts:
            raise FakeConsulError(attempts[0])


class _Connection:
    def __init__(self, endpoint: Endpoint, address: Any, real: _socket.socket) -> None:
        self.endpoint = endpoint
        self.address = address
        self.real = real
        self.output = bytearray()
        self.has_sent = self.has_received = False
        self.is_one_way = False
        """True if the server has ignored its first data, as one does that collects logs."""
        self.expects_response = not endpoint.is_datagram  # Some servers send a greeting.
        self.has_responded_now = False

    def flush(self) -> None:
        """Also reads, because a server may accept more only when its responses have been read."""
        while self.output:
            wanted = select.POLLOUT | (0 if self.endpoint.has_input_ended else select.POLLIN)
            try:
                del self.output[: self.real.send(self.output[:_CHUNK_BYTES])]
            except BlockingIOError:
                if not self.read() and not _wait([self], _IO_TIMEOUT, wanted):
                    self._fail(errno.ETIMEDOUT)
            except OSError as error:
                self._fail(error.errno)

    def read(self) -> int:
        """Returns the number of bytes. The end of the input and an error count as one."""
        if self.endpoint.has_input_ended:
            return 0

        try:
            data = self.real.recv(_CHUNK_BYTES)
        except BlockingIOError:
            return 0
        except OSError as error:
            self._fail(error.errno)
            return 1

        self.endpoint.receive(data, self.address)
        self.endpoint.has_input_ended = not data and not self.endpoint.is_datagram
        self.has_responded_now |= self.expects_response
        self.has_received, self.is_one_way, self.expects_response = True, False, False
        return len(data) or 1

    def _fail(self, code: int | None) -> None:
        self.output.clear()
        self.endpoint.fail(code or errno.ECONNRESET)

    @property
    def is_awaited(self) -> bool:
        endpoint = self.endpoint
        is_due = self.expects_response and not self.is_one_way
        if endpoint.readers:
            is_due = self.expects_response or self.has_responded_now
        return is_due and self.is_watched

    @property
    def is_watched(self) -> bool:
        endpoint = self.endpoint
        return bool(endpoint.readers or endpoint.watchers) and not endpoint.has_input_ended


def _wait(connections: list[_Connection], seconds: float, events: int = select.POLLIN) -> bool:
    poll = _real_poll()
    for connection in connections:
        poll.register(connection.real, events)
    return bool(connections and poll.poll(max(seconds, 0) * 1000))


class Outside:
    """The real connections of one run. They use `_socket`, whose methods are not replaced."""

    def __init__(self, allowlist: Allowlist) -> None:
        self.connections: dict[tuple[Endpoint, Any], _Connection] = {}
        self.send_count = 0
        self._targets = allowlist.targets
        # These two start anew whenever the clock may move.
        self._time_left = RESPONSE_TIMEOUT
        self._byte_count = 0

    def allows(self, address: Any) -> bool:
        return address in self._targets

    def connect(self, endpoint: Endpoint, address: Any) -> int:
        """Returns the error number, or 0."""
        kind = socket.SOCK_DGRAM if endpoint.is_datagram else socket.SOCK_STREAM
        codes = []
        for family, target in self._targets[address]:
            try:
                real = _socket.socket(family, kind)
                real.settimeout(_IO_TIMEOUT)
                real.connect(target)
            except OSError as error:
                codes.append(error.errno or errno.ETIMEDOUT)
                continue

            if family != socket.AF_UNIX and not endpoint.is_datagram:
                real.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            real.setblocking(False)
            self.connections[endpoint, address] = _Connection(endpoint, address, real)
            return 0
        return codes[0]

    def send(self, endpoint: Endpoint, data: bytes, address: Any) -> None:
        if (endpoint, address) not in self.connections and self.connect(endpoint, address):
            return

        self.send_count += 1
        self._byte_count += len(data)
        connection = self.connections[endpoint, address]
        connection.output += data
        connection.has_sent = connection.expects_response = True
        if endpoint.is_datagram:
            connection.flush()

    def end_output(self, endpoint: Endpoint) -> None:
        if connection := self.connections.get((endpoint, endpoint.peer)):
            connection.flush()
            with suppress(OSError):
                connection.real.shutdown(socket.SHUT_WR)

    def close(self, endpoint: Endpoint) -> None:
        for key in [key for key in self.connections if key[0] is endpoint]:
            connection = self.connections.pop(key)
            connection.flush()
            connection.real.close()

    def close_all(self) -> None:
        for endpoint, _ in list(self.connections):
            self.close(endpoint)

    def exchange(self) -> bool:
        """Sends and receives until an endpoint changes. Returns false if the clock may move."""
        for endpoint in [key[0] for key in self.connections if key[0].process.is_dead]:
            self.close(endpoint)

        # The rest of a response comes before the next request.
        connections = sorted(self.connections.values(), key=lambda each: bool(each.output))
        for connection in connections:
            events = connection.endpoint.events()
            connection.flush()
            if connection.endpoint.events() != events or self._await_response(connection):
                return True

        if self._byte_count:
            pause = _PAUSE if self._byte_count < _BULK_BYTES else _PAUSE_AFTER_BULK
            self._wait([each for each in connections if each.is_watched], pause)
        if any(self._read(each) for each in connections if not each.endpoint.input):
            return True

        self._time_left, self._byte_count = RESPONSE_TIMEOUT, 0
        for connection in connections:
            connection.has_responded_now = False
        return False

    def _await_response(self, connection: _Connection) -> bool:
        if not connection.is_awaited:
            return False

        self._wait([connection], RESPONSE_TIMEOUT)
        if self._read(connection):
            return True

        connection.expects_response = connection.has_responded_now = False
        connection.is_one_way = connection.has_sent and not connection.has_received
        # This connection no longer holds up the clock, and the others must still get their time.
        self._time_left = RESPONSE_TIMEOUT
        return False

    def _wait(self, connections: list[_Connection], seconds: float) -> None:
        start = _real_monotonic()
        _wait(connections, min(seconds, self._time_left))
        if (elapsed := _real_monotonic() - start) > _SLOW_RESPONSE:
            self._time_left -= elapsed

    def _read(self, connection: _Connection) -> bool:
        count = connection.read()
        self._byte_count += count
        return count > 0
