# SPDX-License-Identifier: MIT
"""Faults on machines and on the links between them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Union

from ._control import Control, Json, Undoable
from ._values import Duration, duration_text

__tracebackhide__ = True  # pytest shows the test's own line instead of ours

Group = Union[str, Sequence[str]]
"""One selector, or several: `"leader"`, `["followers", "clients"]`."""


class Fault(Undoable):
    """A fault that holds until `undo()`, the end of its `with` block, or the end of its lifetime."""

    def __init__(self, control: Control, answer: Json) -> None:
        super().__init__(control, "faults", answer["id"])
        self.id: str = answer["id"]
        self.kind: str = answer["kind"]
        self.agents: list[str] = answer["agents"]
        """The names of the agents or service instances that it hits."""

    def __repr__(self) -> str:
        return f"<{self.kind} of {', '.join(self.agents)}>"


class Faults:
    """Breaks machines and links.

    Selectors name the agents by role (`leader`, `followers`, `follower`, `servers`, `clients`, `all`, `minority`,
    `majority`) or by name (`s2`). They can also name service instances: one (`web-2`), or all of a service (`web`).
    Each method returns a `Fault`. A `with` block undoes it at the end:

        with consul.faults.crash("leader"):
            ...

    A `lifetime` undoes the fault after that much virtual time.
    """

    def __init__(self, control: Control) -> None:
        self._control = control

    def crash(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Kills processes and closes their ports. They start again when the fault is undone."""
        return self._inject("crash", selector=selector, lifetime=lifetime)

    def restart(
        self,
        selector: str,
        *,
        graceful: bool = False,
        down: Duration | None = None,
        wipe_data: bool = False,
        new_address: bool = False,
    ) -> Fault:
        """Restarts processes with `kill -9`, or with SIGTERM if `graceful`, as `systemctl restart` does.

        On SIGTERM, a client agent leaves the cluster first, unless `leave_on_terminate` is false. `down` is the time
        from the exit to the start: by default 1 s if graceful, otherwise none. Returns at once; the restart is among
        the active faults until the processes run again. They can start with empty data directories, and client agents
        at another address.
        """
        return self._inject(
            "restart",
            selector=selector,
            graceful=graceful,
            down=duration_text(down),
            wipe_data=wipe_data,
            new_address=new_address,
        )

    def pause(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Freezes processes, as `kill -STOP` does."""
        return self._inject("pause", selector=selector, lifetime=lifetime)

    def resume(self, selector: str) -> Fault:
        """Lets paused processes continue."""
        return self._inject("resume", selector=selector)

    def leave(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Makes agents leave the cluster in good order, as `consul leave` does."""
        return self._inject("leave", selector=selector, lifetime=lifetime)

    def partition(self, *groups: Group, lifetime: Duration | None = None) -> Fault:
        """Cuts the network between groups: `partition("leader", ["followers", "clients"])`.

        Agents in none of the groups form a group of their own.
        """
        return self._inject(
            "partition", groups=[_group(group) for group in groups], lifetime=lifetime
        )

    def cut(self, *, sender: Group, receiver: Group, lifetime: Duration | None = None) -> Fault:
        """Loses all messages in one direction."""
        return self._inject(
            "partition", **{"from": _group(sender)}, to=_group(receiver), lifetime=lifetime
        )

    def slow(
        self,
        selector: str,
        *,
        latency: Duration | None = None,
        jitter: Duration | None = None,
        to: str | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Delays every message on the agents' links by `latency`, and by a random time up to `jitter`."""
        return self._inject(
            "slow",
            selector=selector,
            latency=duration_text(latency),
            jitter=duration_text(jitter),
            to=to,
            lifetime=lifetime,
        )

    def lose(
        self,
        selector: str,
        ratio: float,
        *,
        to: str | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Loses some of the messages on the agents' links: a `ratio` of 0.1 loses one in ten."""
        return self._inject("lose", selector=selector, ratio=ratio, to=to, lifetime=lifetime)

    def lag(
        self,
        selector: str,
        *,
        time: Duration | None = None,
        entries: int | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Keeps servers behind the leader, by a time or by a number of log entries."""
        return self._inject(
            "lag", selector=selector, time=duration_text(time), entries=entries, lifetime=lifetime
        )

    def transfer_leadership(self, to: str | None = None) -> Fault:
        """Hands leadership to another server."""
        return self._inject("transfer_leadership", to=to)

    def recover(self, selector: str) -> Fault:
        """Recovers from the loss of a quorum: restarts these servers with a `peers.json` that lists only them."""
        return self._inject("recover", selector=selector)

    def skew_clock(
        self,
        selector: str,
        *,
        offset: Duration | None = None,
        rate: float | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Sets machines' clocks wrong: ahead by `offset`, or running `rate` times as fast."""
        return self._inject(
            "skew_clock",
            selector=selector,
            offset=duration_text(offset),
            rate=rate,
            lifetime=lifetime,
        )

    def fill_disk(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Fills the disks of servers, so that they can write no log entry."""
        return self._inject("fill_disk", selector=selector, lifetime=lifetime)

    def slow_disk(
        self, selector: str, *, latency: Duration, lifetime: Duration | None = None
    ) -> Fault:
        """Makes each write to the disks of servers take this long."""
        return self._inject(
            "slow_disk", selector=selector, latency=duration_text(latency), lifetime=lifetime
        )

    def gray(
        self,
        selector: str,
        *,
        error: str | None = None,
        stall: Duration | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Makes agents look healthy to the cluster but fail their callers: with an `error`, or after a `stall`.

        A stall of `"forever"` never answers.
        """
        return self._inject(
            "gray", selector=selector, error=error, stall=duration_text(stall), lifetime=lifetime
        )

    def dns(self, selector: str, answers: str, *, lifetime: Duration | None = None) -> Fault:
        """Breaks the DNS interface. `answers` is `servfail`, `nxdomain`, `empty`, `truncated` or `silence`."""
        return self._inject("dns", selector=selector, answers=answers, lifetime=lifetime)

    def scale(self, service: str, count: int) -> Fault:
        """Starts or removes instances of a service, until there are `count`."""
        return self._inject("scale", service=service, count=count)

    def upgrade(
        self,
        selector: str,
        *,
        to: str,
        waits: bool | None = None,
        down: Duration | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Starts agents again with another Consul release, one after the other: followers, the leader, client agents.

        Returns at once. The upgrade is among the active faults until it is over, and `undo()` stops it. With
        `waits=False`, the next agent stops although the one before has no vote yet. Each agent is away for the time
        `down`: by default 20 s if several servers are upgraded, otherwise 1 s.
        """
        return self._inject(
            "upgrade",
            selector=selector,
            to=to,
            waits=waits,
            down=duration_text(down),
            lifetime=lifetime,
        )

    def deploy(
        self,
        selector: str,
        *,
        deregister: bool | None = None,
        drain: Duration | None = None,
        startup: Duration | None = None,
        parallel: int | None = None,
        tags: Sequence[str] | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Replaces service instances as an orchestrator does: each by one with its name and another address.

        Without arguments, an old instance deregisters, answers for 5 s more, and ends. The new one needs 2 s to start.
        The next one follows when its check passes. `undo()` stops the deployment.
        """
        return self._inject(
            "deploy",
            selector=selector,
            deregister=deregister,
            drain=duration_text(drain),
            startup=duration_text(startup),
            parallel=parallel,
            tags=tags,
            lifetime=lifetime,
        )

    def active(self) -> list[Fault]:
        """The faults that hold, oldest first."""
        return [Fault(self._control, answer) for answer in self._control.call("GET", "/faults")]

    def heal(self) -> None:
        """Undoes all faults."""
        self._control.call("DELETE", "/faults")

    def _inject(self, kind: str, lifetime: Duration | None = None, **fields: Any) -> Fault:
        fault = {"kind": kind, "for": duration_text(lifetime), **fields}
        return Fault(self._control, self._control.call("POST", "/faults", fault))


def _group(group: Group) -> list[str]:
    return [group] if isinstance(group, str) else list(group)
