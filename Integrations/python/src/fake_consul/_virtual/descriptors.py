# SPDX-License-Identifier: MIT
"""The replacements for the functions of `os` that use pipes, or the descriptors of sockets.

A pipe stays real. Only the threads of its run use it, one at a time, so only waiting is simulated.
"""

from __future__ import annotations

import os
import select
import socket
from functools import partial
from os import read as _real_read
from os import write as _real_write
from typing import Any, Callable

from .current import current_run

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


def _pipe(real: Callable[..., tuple[int, int]], *flags: int) -> tuple[int, int]:
    ends = real(*flags)
    current_run().network.add_pipe(ends)
    return ends


def _socket(descriptor: int) -> socket.socket | None:
    endpoint = current_run().network.descriptors.get(descriptor)
    return endpoint.owner() if endpoint and endpoint.owner else None


def _read(descriptor: int, size: int) -> bytes:
    if sock := _socket(descriptor):
        return sock.recv(size)
    if current_run().network.is_pipe(descriptor) and os.get_blocking(descriptor):
        select.select([descriptor], [], [])
    return _real_read(descriptor, size)


def _write(descriptor: int, data: Any) -> int:
    sock = _socket(descriptor)
    return sock.send(data) if sock else _real_write(descriptor, data)


FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {
    **{
        (os, name): partial(_pipe, getattr(os, name))
        for name in ("pipe", "pipe2")
        if hasattr(os, name)
    },
    (os, "read"): _read,
    (os, "write"): _write,
}
