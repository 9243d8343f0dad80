# SPDX-License-Identifier: MIT
"""The replacements for `selectors` and `select`, which wait for several virtual sockets."""

from __future__ import annotations

import select
import selectors
from collections.abc import Iterable, Mapping
from contextlib import AbstractContextManager
from select import poll as _real_poll
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, Callable, NoReturn

from .current import current_process, current_run
from .endpoint import Endpoint
from .network import Network
from .scheduler import SECOND

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class Selector(selectors.SelectSelector):
    """A selector that waits in virtual time, and lets the seed order the ready sockets."""

    def __init__(self, network: Network) -> None:
        super().__init__()
        self.is_woken = False
        """Ends the current `select`. It replaces the event loop's wake-up socket."""
        self._network = network
        self._watched: dict[int, tuple[Endpoint, int]] = {}
        self._pipes: dict[int, int] = {}
        self._idle_at: int | None = None

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        key = super().register(fileobj, events, data)
        if endpoint := self._network.descriptors.get(key.fd):
            self._watched[key.fd] = (endpoint, events)
            self._idle_at = None
        elif self._network.is_pipe(key.fd):
            self._pipes[key.fd] = events
        else:
            advice = "Use only sockets and pipes that were created inside the test."
            self._network.scheduler.reject("waited for a real socket, pipe or file", advice)
        return key

    def unregister(self, fileobj: Any) -> selectors.SelectorKey:
        key = super().unregister(fileobj)
        self._watched.pop(key.fd, None)
        self._pipes.pop(key.fd, None)
        return key

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        scheduler = self._network.scheduler
        self.is_woken = False
        ready = self._ready()
        if ready or (timeout is not None and timeout <= 0):
            scheduler.count_turn()
        else:
            self._wait(timeout)
            ready = self._ready()

        if len(ready) > 1:
            scheduler.random.shuffle(ready)
        return [(self.get_key(descriptor), events) for descriptor, events in ready]

    def _wait(self, timeout: float | None) -> None:
        watched = self._watched.values() if self._network.outside.connections else ()
        inputs = [endpoint for endpoint, events in watched if events & EVENT_READ]
        for endpoint in inputs:
            endpoint.watchers += 1
        try:
            self._network.scheduler.wait(lambda: self.is_woken or self._ready(), timeout)
        finally:
            for endpoint in inputs:
                endpoint.watchers -= 1

    def _ready(self) -> list[tuple[int, int]]:
        ready = self._ready_sockets()
        for descriptor, wanted in self._pipes.items():
            if events := _pipe_events(descriptor) & wanted:
                ready.append((descriptor, events))
        return ready

    def _ready_sockets(self) -> list[tuple[int, int]]:
        # Most calls find that nothing has happened since the last one.
        if self._idle_at == self._network.changes:
            return []

        ready = [
            (descriptor, events)
            for descriptor, (endpoint, wanted) in self._watched.items()
            if (events := endpoint.events() & wanted)
        ]
        self._idle_at = None if ready else self._network.changes
        return ready


def _pipe_events(descriptor: int) -> int:
    real = _real_poll()
    real.register(descriptor)
    flags = dict(real.poll(0)).get(descriptor, 0)
    is_readable = flags & (select.POLLIN | select.POLLHUP)
    is_writable = flags & (select.POLLOUT | select.POLLERR)
    return (EVENT_READ if is_readable else 0) | (EVENT_WRITE if is_writable else 0)


def _descriptor(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


class _Poll:
    def __init__(self) -> None:
        self._masks: dict[int, int] = {}

    def register(self, file: Any, mask: int = select.POLLIN | select.POLLOUT) -> None:
        self._masks[_descriptor(file)] = mask

    modify = register

    def unregister(self, file: Any) -> None:
        del self._masks[_descriptor(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        return _poll(self._masks, None if timeout is None or timeout < 0 else timeout / 1000)


class _Epoll(_Poll, AbstractContextManager["_Epoll"]):
    """On Linux, the flags for input and output are those of `poll`."""

    def __init__(self, sizehint: int = -1, flags: int = 0) -> None:
        super().__init__()
        self.closed = False

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        if any(mask & (select.EPOLLET | select.EPOLLONESHOT) for mask in self._masks.values()):
            _unsupported()
        return super().poll(timeout and timeout * 1000)[: maxevents if maxevents > 0 else None]

    def close(self) -> None:
        self.closed = True

    def __exit__(self, *_: object) -> None:
        self.close()


def _poll(masks: Mapping[int, int], timeout: float | None) -> list[tuple[int, int]]:
    network = current_run().network
    if timeout == 0 and masks and all(map(network.is_pipe, masks)):
        # multiprocessing repeats such a call until the clock has moved.
        timeout = 1 / SECOND

    if timeout == 0 and network.descriptors.keys().isdisjoint(masks):
        # A connection pool finds out that a socket from before the run has been closed.
        real = _real_poll()
        for descriptor, mask in masks.items():
            real.register(descriptor, mask)
        return real.poll(0)

    if timeout == 0 and len(masks) == 1:
        # Processes share a module's pool. It drops a connection that seems to have been closed.
        [(descriptor, mask)] = masks.items()
        if network.descriptors[descriptor].is_foreign_to(current_process()):
            return [(descriptor, mask & select.POLLIN | select.POLLHUP)]

    pairs = ((select.POLLIN, EVENT_READ), (select.POLLOUT, EVENT_WRITE))
    with Selector(network) as selector:
        for descriptor, mask in masks.items():
            if events := sum(event for flag, event in pairs if mask & flag):
                selector.register(descriptor, events)
        ready = selector.select(timeout)
    return [(key.fd, sum(flag for flag, event in pairs if found & event)) for key, found in ready]


def _select(
    readers: Iterable[Any], writers: Iterable[Any], _: Any, timeout: float | None = None
) -> tuple[list[Any], list[Any], list[Any]]:
    readers, writers = list(readers), list(writers)
    masks = {_descriptor(file): select.POLLIN for file in readers}
    for descriptor in map(_descriptor, writers):
        masks[descriptor] = masks.get(descriptor, 0) | select.POLLOUT

    ready = dict(_poll(masks, timeout))
    return (
        [file for file in readers if ready.get(_descriptor(file), 0) & ~select.POLLOUT],
        [file for file in writers if ready.get(_descriptor(file), 0) & select.POLLOUT],
        [],
    )


def _unsupported(*_: object) -> NoReturn:
    action = "used kqueue, or epoll with EPOLLET or EPOLLONESHOT"
    current_run().scheduler.reject(action, "Use selectors.DefaultSelector in this test.")


_POLLERS: dict[str, Callable[..., Any]] = {
    "select": _select,
    "poll": _Poll,
    "epoll": _Epoll,
    "kqueue": _unsupported,
}

# The other selectors of the standard library use the pollers.
FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {
    **{(select, name): virtual for name, virtual in _POLLERS.items() if hasattr(select, name)},
    (selectors, "DefaultSelector"): lambda: Selector(current_run().network),
}
