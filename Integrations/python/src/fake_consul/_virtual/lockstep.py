# SPDX-License-Identifier: MIT
"""The client of the lockstep protocol."""

from __future__ import annotations

import _socket
import ctypes
import json
import os
import struct
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from .._binary import find_binary
from .._control import Json, Rejected
from .._process import print_notes
from ..errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

VERSION = 2

TIMEOUT = 300
"""The real seconds that one operation may take."""

_EXIT_TIMEOUT = 10

_encode = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode
_decode = json.JSONDecoder().raw_decode


class Disconnected(FakeConsulError):
    """The simulator has exited, or doesn't respond."""


def socket_pair() -> tuple[_socket.socket, _socket.socket]:
    """Returns blocking sockets that neither a simulation nor a fixture has replaced."""
    pair = _socket.socketpair()
    for end in pair:
        end.setblocking(True)
    return pair


class Simulator:
    """A connection to the simulator. It serves one run at a time."""

    def __init__(self, socket: _socket.socket) -> None:
        # With `settimeout`, each step would take two more system calls.
        socket.setsockopt(_socket.SOL_SOCKET, _socket.SO_RCVTIMEO, struct.pack("ll", TIMEOUT, 0))
        self._socket = socket

    def call(self, op: str, /, **fields: Any) -> Json:
        """Performs an operation. Raises `Rejected` if it is invalid."""
        self.send(op, **fields)
        return self.receive()

    def send(self, op: str, /, **fields: Any) -> None:
        self._write(_encode({"op": op, **fields}).encode() + b"\n")

    def receive(self) -> Json:
        response: Json = _decode(self._read().decode())[0]
        if "error" in response:
            raise Rejected(response["error"])
        return response

    def resynchronize(self) -> None:
        """Discards what a process has left behind that died in the middle of an operation."""
        self._write(b'\n{"op":"resynchronize"}\n')
        while b"resynchronize" not in self._read():  # The error quotes the unknown operation.
            pass

    def close(self) -> None:
        self._socket.close()

    def _write(self, data: bytes) -> None:
        try:
            self._socket.sendall(data)
        except OSError as error:
            raise Disconnected(f"The simulator is unreachable: {error}.") from None

    def _read(self) -> bytes:
        parts = []
        try:
            while part := self._socket.recv(1 << 16):
                parts.append(part)
                if part.endswith(b"\n"):
                    return b"".join(parts)
        except BlockingIOError:
            raise Disconnected(f"The simulator did not respond within {TIMEOUT} seconds.") from None
        except OSError:
            pass
        raise Disconnected("The simulator has closed the connection.")


class SimulatorProcess:
    """A `fake-consul lockstep` process. It exits with this process, because its input ends."""

    def __init__(self, flags: Sequence[str], environment: Mapping[str, str], count: int) -> None:
        ours, theirs = zip(*(socket_pair() for _ in range(count)))
        descriptors = [end.fileno() for end in theirs]
        self.connections = [Simulator(end) for end in ours]
        self._log = tempfile.TemporaryFile()
        self._process = subprocess.Popen(
            [find_binary(), "lockstep", *(f"-socket={each}" for each in descriptors), *flags],
            stdin=subprocess.PIPE,
            stdout=self._log,
            stderr=self._log,
            pass_fds=descriptors,
            env={**os.environ, **environment},
            start_new_session=True,
        )
        for end in theirs:
            end.close()

    def explain(self, error: Disconnected) -> FakeConsulError:
        with suppress(subprocess.TimeoutExpired):
            status = self._process.wait(_EXIT_TIMEOUT)
            log = os.pread(self._log.fileno(), 4000, 0).decode(errors="replace").strip()
            return FakeConsulError(f"The simulator exited with status {status}. {log}")
        return error

    def print_notes(self) -> None:
        """Prints the notes about the configuration. They are complete after the first response."""
        print_notes(self._log)

    def share_core(self, connection: Simulator) -> None:
        """Keeps the calling process and the simulator's thread for its connection on one core.

        They never run at once, and waking an idle core takes longer than most steps.
        """
        if sys.platform == "linux":
            with suppress(OSError, ValueError, IndexError):
                index, count = self.connections.index(connection), len(self.connections)
                cores = sorted(os.sched_getaffinity(0))
                core = cores[index] if count == len(cores) else ctypes.CDLL(None).sched_getcpu()
                thread = os.listdir(f"/proc/{self._process.pid}/task")[index - count]
                for target in (0, int(thread)):
                    os.sched_setaffinity(target, [core])

    def disown(self) -> None:
        """Keeps a forked process from holding the simulator's input open."""
        assert self._process.stdin
        self._process.stdin.close()

    def close(self) -> None:
        self.disown()
        self._process.kill()
        self._process.wait()
        self._log.close()
