# SPDX-License-Identifier: MIT
"""The virtual clock."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, Literal

from ._control import Control
from ._values import Duration, as_list, duration_text, parse_time
from ._waiting import async_form, require_no_loop

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

Heartbeats = Literal["lapse", "keep", "all"]
"""Which clients keep sending heartbeats during an advance: none, previous senders, or all."""


class Clock:
    """The virtual clock, which drives sessions, TTL checks, elections and blocking queries.

    It runs in real time until a test pauses or advances it.
    """

    def __init__(self, control: Control) -> None:
        self._control = control

    def now(self) -> datetime:
        """Returns the virtual time, in UTC."""
        return parse_time(self._control.call("GET", "/clock")["now"])

    def pause(self) -> None:
        """Pauses the clock. Agents still respond to requests."""
        self._set(mode="paused")

    def resume(self, rate: float = 1) -> None:
        """Resumes the clock, at `rate` times real time."""
        self._set(mode="running", rate=rate)

    def advance(
        self, by: Duration, heartbeats: Heartbeats = "lapse", dead: Sequence[str] = ()
    ) -> datetime:
        """Advances the clock, runs all events that become due, and returns the new time.

        Clients run in real time, so their sessions and TTL checks expire during an advance.
        `heartbeats="keep"` renews them, except those in `dead`: session IDs or names, and check
        IDs.

        It waits for health probes, which your code may have to answer. On a running asyncio loop,
        it therefore raises `FakeConsulError`: use `advance_async`.
        """
        require_no_loop("clock.advance")
        return self._advance(by=duration_text(by), heartbeats=heartbeats, dead=as_list(dead))

    def advance_to_next_event(self) -> datetime:
        """Advances to the next event, such as a session expiry, and returns the new time."""
        require_no_loop("clock.advance_to_next_event")
        return self._advance(to_next_event=True)

    def sleep(self, duration: Duration) -> None:
        """Waits for this much virtual time. A paused clock must be advanced by another thread.

        Raises `FakeConsulError` after five real minutes, or on a running asyncio loop.
        """
        require_no_loop("clock.sleep")
        self._control.call("POST", "/clock/sleep", {"for": duration_text(duration)})

    advance_async = async_form(advance)
    advance_to_next_event_async = async_form(advance_to_next_event)
    sleep_async = async_form(sleep)

    def _advance(self, **fields: Any) -> datetime:
        return parse_time(self._control.call("POST", "/clock/advance", fields)["now"])

    def _set(self, **setting: Any) -> None:
        self._control.call("PUT", "/clock", setting)
