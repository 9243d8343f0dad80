# SPDX-License-Identifier: MIT
"""Waits for several virtual sockets."""

from __future__ import annotations

import selectors
from typing import Any

from .network import CURE, Endpoint, Network

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class Selector(selectors.SelectSelector):
    """A selector that waits in virtual time, and lets the seed order the ready sockets."""

    def __init__(self, network: Network) -> None:
        super().__init__()
        self.is_woken = False
        """Ends the current `select`. It replaces the event loop's wake-up socket."""
        self.ignores_real_files = False
        self._network = network
        self._watched: dict[int, tuple[Endpoint, int]] = {}
        self._idle_at: int | None = None

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        key = super().register(fileobj, events, data)
        if endpoint := self._network.descriptors.get(key.fd):
            self._watched[key.fd] = (endpoint, events)
            self._idle_at = None
        elif not self.ignores_real_files:
            self._network.scheduler.reject("waited for a real socket, pipe or file", CURE)
        return key

    def unregister(self, fileobj: Any) -> selectors.SelectorKey:
        key = super().unregister(fileobj)
        self._watched.pop(key.fd, None)
        return key

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        scheduler = self._network.scheduler
        self.is_woken = False
        ready = self._ready()
        if ready or (timeout is not None and timeout <= 0):
            scheduler.count_turn()
        else:
            scheduler.wait(lambda: self.is_woken or self._ready(), timeout)
            ready = self._ready()

        if len(ready) > 1:
            scheduler.random.shuffle(ready)
        return [(self.get_key(descriptor), events) for descriptor, events in ready]

    def _ready(self) -> list[tuple[int, int]]:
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
