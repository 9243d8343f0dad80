# SPDX-License-Identifier: MIT
"""The virtual clock."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, Literal

from ._control import Control
from ._values import Duration, duration_text, parse_time

__tracebackhide__ = True  # pytest shows the test's own line instead of ours

Heartbeats = Literal["lapse", "keep", "all"]
"""The clients that keep sending heartbeats while the clock jumps: none, those that have sent some before, or all."""


class Clock:
    """The virtual clock. Sessions, TTL checks, elections and blocking queries follow it.

    It runs with the real time until a test pauses or moves it.
    """

    def __init__(self, control: Control) -> None:
        self._control = control

    def now(self) -> datetime:
        """The virtual time, in UTC."""
        return parse_time(self._control.call("GET", "/clock")["now"])

    def pause(self) -> None:
        """Stops the clock. Requests are still answered."""
        self._set(mode="paused")

    def resume(self, rate: float = 1) -> None:
        """Lets the clock run, `rate` times as fast as real time."""
        self._set(mode="running", rate=rate)

    def advance(
        self, by: Duration, heartbeats: Heartbeats = "lapse", dead: Sequence[str] = ()
    ) -> datetime:
        """Moves the clock forward. Everything that is due in between happens, in order. Returns the new time.

        Clients live in real time, so their sessions and TTL checks expire during the jump. `heartbeats="keep"` renews
        them, except those in `dead`: IDs or names of sessions, and IDs of checks.
        """
        return self._advance(by=duration_text(by), heartbeats=heartbeats, dead=list(dead))

    def advance_to_next_event(self) -> datetime:
        """Moves the clock to the next event, such as a session's end or an election. Returns the new time."""
        return self._advance(to_next_event=True)

    def sleep(self, duration: Duration) -> None:
        """Returns when that much virtual time has passed. If the clock is paused, another thread has to advance it."""
        self._control.call("POST", "/clock/sleep", {"for": duration_text(duration)})

    def _advance(self, **how: Any) -> datetime:
        return parse_time(self._control.call("POST", "/clock/advance", how)["now"])

    def _set(self, **setting: Any) -> None:
        self._control.call("PUT", "/clock", setting)
