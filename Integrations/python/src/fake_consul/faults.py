# SPDX-License-Identifier: MIT
"""Faults of machines, of the links between them, and of client requests."""

from __future__ import annotations

import asyncio
import warnings
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, Union

from ._control import Control, Json, NotFound, without_none
from ._values import Duration, Query, as_list, duration_text, require_type
from ._waiting import async_form, running_loop
from .actions import Action
from .errors import FakeConsulError, InconclusiveError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

Group = Union[str, Sequence[str]]
"""One selector, or several: `"leader"`, `["followers", "clients"]`."""


class Fault:
    """A fault that is active until `undo()`, the end of its `with` block, or its lifetime.

    A `with` block raises `InconclusiveError` if the fault is known to have touched nothing,
    unless it was injected with `allow_inconclusive`. It also does if asyncio tasks had no chance to
    run during the block. Without a `with` block, the pytest fixtures check at the end of the test.
    At that time, any fault is inconclusive if no client has used the simulation.
    """

    def __init__(self, control: Control, response: Json, allow_inconclusive: bool = False) -> None:
        self._control = control
        self._counts_requests = "applied" in response
        self._allow_inconclusive = allow_inconclusive
        self._needs_evidence = "verdict" in response or "warning" in response
        self._is_loop_blocked = False
        self.id: str = response["id"]
        self.kind: str = response["kind"]
        self.agents: list[str] = response["agents"]
        """The names of the affected agents or service instances."""
        self.summary: str = response["summary"]
        """The fault as it was given, and what it has selected: `crash leader (s2)`."""

    def undo(self) -> None:
        """Ends the fault. Does nothing if it has already ended."""
        with suppress(NotFound):
            self._control.call("DELETE", f"/faults/{self.id}", waits="undo")

    undo_async = async_form(undo)

    def applied(self) -> int:
        """Returns how many requests the fault has been applied to, also after it has ended."""
        if not self._counts_requests:
            raise FakeConsulError(f"{self!r} does not act on single requests.")
        count: int = self._control.call("GET", f"/faults/{self.id}")["applied"]
        return count

    def held(self) -> int:
        """Returns how many requests the action `hold` is holding now."""
        state = self._control.call("GET", f"/faults/{self.id}")
        if "held" not in state:
            raise FakeConsulError(f"{self!r} does not hold requests. Use actions.hold().")
        return int(state["held"])

    def __enter__(self) -> Fault:
        if loop := running_loop():
            self._is_loop_blocked = True
            loop.call_soon(self._loop_did_run)
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        self.undo()
        self._require_evidence(error_type)

    async def __aenter__(self) -> Fault:
        return self.__enter__()

    async def __aexit__(self, error_type: object, *_: object) -> None:
        was_loop_blocked = self._is_loop_blocked
        await self.undo_async()
        self._is_loop_blocked = was_loop_blocked
        self._require_evidence(error_type)

    def _require_evidence(self, error_type: object) -> None:
        # The test may catch the error, so its end still checks the fault.
        if error_type is not None or self._allow_inconclusive:
            return

        if self._needs_evidence:
            if gap := _check(self._control, {"faults": [self.id]}):
                raise InconclusiveError(
                    f"INCONCLUSIVE: {gap}. To accept that, pass allow_inconclusive=True."
                )
        elif self._is_loop_blocked and running_loop() and len(asyncio.all_tasks()) > 1:
            raise InconclusiveError(
                f"INCONCLUSIVE: no other asyncio task ran during {self!r}. "
                "Await something inside the block, or call undo() instead of using `with`."
            )

    def _loop_did_run(self) -> None:
        self._is_loop_blocked = False

    def __repr__(self) -> str:
        return f"<{self.id} {self.summary}>"


class Faults:
    """Injects, lists and undoes faults, including named failures and wire rules.

    Selectors name agents by role (`leader`, `followers`, `follower`, `servers`, `clients`, `all`,
    `minority`, `majority`) or by name (`s2`). They can also name one service instance (`web-2`) or
    all instances of a service (`web`). Each method returns a `Fault`, which a `with` block undoes
    on exit:

        with consul_cluster.faults.crash("leader"):
            ...

    With a `lifetime`, the fault is undone after that much virtual time.

    An outage, such as a crash, begins as the call returns. A fault that changes data, such as
    `fail("starts-empty")`, returns when the cluster has settled. If that would keep a running
    asyncio loop waiting, the call raises `FakeConsulError`: await its `_async` form.
    """

    def __init__(self, control: Control) -> None:
        self._control = control
        self._allow_inconclusive = False

    def crash(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Kills processes and closes their ports. They restart when the fault is undone.

        A whole machine (`machine:c1`, `meta:rack=r2`) loses power, so calls to it hang instead.
        """
        return self._inject("crash", selector=selector, lifetime=lifetime)

    def restart(
        self,
        selector: str,
        *,
        graceful: bool = False,
        down: Duration | None = None,
        wipe_data: bool = False,
        new_address: bool = False,
        replay: Duration | None = None,
    ) -> Fault:
        """Restarts processes with `kill -9`, or with SIGTERM if `graceful`.

        On SIGTERM, which `systemctl restart` sends, a client agent first leaves the cluster, unless
        `leave_on_terminate` is false. `down` is the time from exit to start: by default 1s if
        graceful, otherwise zero. `wipe_data` empties the data directories, and `new_address` gives
        agents a new address. `replay` is the time for which servers serve old data while
        they replay their log.

        The restart is an active fault until the processes run again.
        """
        return self._inject(
            "restart",
            selector=selector,
            graceful=graceful,
            down=duration_text(down),
            wipe_data=wipe_data,
            new_address=new_address,
            replay=duration_text(replay),
        )

    def pause(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Freezes processes, as `kill -STOP` does."""
        return self._inject("pause", selector=selector, lifetime=lifetime)

    def resume(self, selector: str) -> Fault:
        """Resumes paused processes."""
        return self._inject("resume", selector=selector)

    def leave(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Makes agents leave the cluster gracefully, as `consul leave` does."""
        return self._inject("leave", selector=selector, lifetime=lifetime)

    def partition(
        self,
        *groups: Group,
        only: str | None = None,
        reject: bool = False,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Partitions the network: `partition("leader", ["followers", "clients"])`.

        Agents that are in none of the groups form another group. `only` limits the partition to
        `"rpc"` (port 8300), `"gossip"` (ports 8301 and 8302), `"consul"` (both) or `"udp"`.
        With `reject`, connections are refused and reset instead of hanging.
        """
        sides = [as_list(group) for group in groups]
        return self._inject("partition", groups=sides, only=only, reject=reject, lifetime=lifetime)

    def cut(
        self,
        *,
        sender: Group,
        receiver: Group,
        only: str | None = None,
        reject: bool = False,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Blocks packets in one direction. The options are those of `partition`."""
        ends: Json = {"from": as_list(sender), "to": as_list(receiver)}
        return self._inject("partition", only=only, reject=reject, lifetime=lifetime, **ends)

    def slow(
        self,
        selector: str,
        *,
        latency: Duration | None = None,
        jitter: Duration | None = None,
        to: str | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Delays each message on the agents' links by `latency`, plus up to `jitter`."""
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
        """Drops messages on the agents' links. A `ratio` of 0.1 drops one in ten."""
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
        """Transfers leadership to another server."""
        return self._inject("transfer_leadership", to=to)

    def recover(self, selector: str) -> Fault:
        """Recovers from quorum loss: restarts these servers with a `peers.json` of only them."""
        return self._inject("recover", selector=selector)

    def skew_clock(
        self,
        selector: str,
        *,
        offset: Duration | None = None,
        rate: float | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Skews machines' clocks: ahead by `offset`, or running `rate` times as fast."""
        return self._inject(
            "skew_clock",
            selector=selector,
            offset=duration_text(offset),
            rate=rate,
            lifetime=lifetime,
        )

    def fill_disk(self, selector: str, *, lifetime: Duration | None = None) -> Fault:
        """Fills the disks of agents, so that they can't save registrations or log entries."""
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
        allow_inconclusive: bool = False,
    ) -> Fault:
        """Injects a gray failure: agents look healthy to the cluster, but fail requests.

        Requests fail with `error`, or are delayed by `stall`. With a stall of `"forever"`, the
        agent never responds.
        """
        return self._inject(
            "gray",
            selector=selector,
            error=error,
            stall=duration_text(stall),
            lifetime=lifetime,
            allow_inconclusive=allow_inconclusive,
        )

    def dns(
        self,
        selector: str,
        answers: str,
        *,
        lifetime: Duration | None = None,
        allow_inconclusive: bool = False,
    ) -> Fault:
        """Breaks DNS. `answers` is `servfail`, `nxdomain`, `empty`, `truncated` or `silence`."""
        return self._inject(
            "dns",
            selector=selector,
            answers=answers,
            lifetime=lifetime,
            allow_inconclusive=allow_inconclusive,
        )

    def scale(self, service: str, count: int, *, create: bool = False) -> Fault:
        """Starts or removes instances of a service, until there are `count`.

        If the service runs in several datacenters, name one: `web@dc2`. An unknown service is an
        error, unless `create` is true or the simulation has no instances yet. Raises
        `FakeConsulError` if an instance can't listen.
        """
        fault = self._inject("scale", service=service, count=count, create=create)
        for item in self._control.call("GET", "/instances"):
            names = (item["service"], f"{item['service']}@{item['datacenter']}")
            if service in names and item["listen_error"]:
                raise FakeConsulError(f"{item['name']} failed to listen: {item['listen_error']}")
        return fault

    def upgrade(
        self,
        selector: str,
        *,
        to: str,
        waits: bool | None = None,
        down: Duration | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Performs a rolling upgrade: first the followers, then the leader, then client agents.

        Returns immediately. The upgrade is an active fault until it finishes, and `undo()` aborts
        it. With `waits=False`, the next agent stops before the previous one is a voter again.
        `down` is each agent's downtime: by default 20s if several servers are upgraded, otherwise
        1s.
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
        """Performs a rolling deploy: each instance gets a replacement at a new address.

        By default, an old instance deregisters, drains for 5s, and exits. Its replacement has the
        same name and takes 2s to start. Once its check passes, the next instance follows. `undo()`
        aborts the deployment.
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

    def untidy(
        self, variation: str, *, of: str | None = None, lifetime: Duration | None = None
    ) -> Fault:
        """Makes data valid but untidy: `untidy("warning", of="web-2")`. See the fault reference."""
        return self._inject("untidy", variation=variation, of=of, lifetime=lifetime)

    def fail(
        self,
        name: str,
        *,
        agent: str | None = None,
        lifetime: Duration | None = None,
        allow_inconclusive: bool = False,
    ) -> Fault:
        """Reproduces a named failure, such as `no-leader`. `failures()` lists all names.

        `agent` limits `agent-replaced` or `session-gone` to one agent.
        """
        return self._inject(
            "fail", name=name, agent=agent, lifetime=lifetime, allow_inconclusive=allow_inconclusive
        )

    def wire(
        self,
        *actions: Action,
        method: str | None = None,
        path: str | None = None,
        query: Query | None = None,
        headers: dict[str, str] | None = None,
        body: str | None = None,
        agent: str | None = None,
        client: str | None = None,
        token: str | None = None,
        probability: float | None = None,
        after: int | None = None,
        count: int | None = None,
        lifetime: Duration | None = None,
        executes_request: bool = False,
        includes_in_flight: bool = False,
        allow_inconclusive: bool = False,
    ) -> Fault:
        """Adds a wire rule: `wire(actions.reset(), method="GET", path="/v1/kv/*")`.

        A request must match all arguments. `*` in a path is a wildcard, and `body` is a text that
        the request's body contains. All matching rules apply in order, until one replaces the
        response or breaks the connection.

        The rule skips the first `after` requests, then applies with `probability`, at most `count`
        times. If it replaces Consul's response, the request is not executed unless
        `executes_request` is true. It applies to new requests, and with `includes_in_flight` to
        pending ones too, such as blocking queries.
        """
        for action in actions:
            require_type(action, Action, "An action must be a call, such as actions.reset()")

        match = {
            "method": method,
            "path": path,
            "query": query,
            "headers": headers,
            "body": body,
            "agent": agent,
            "client": client,
            "token": token,
        }
        rule = {
            "match": without_none(match),
            "actions": [{action.name: action.settings} for action in actions],
            "probability": probability,
            "after": after,
            "count": count,
            "executes_request": executes_request,
            "includes_in_flight": includes_in_flight,
        }
        return self._inject(
            "wire",
            rule=without_none(rule),
            lifetime=lifetime,
            allow_inconclusive=allow_inconclusive,
        )

    def trigger(
        self,
        action: str,
        *,
        on: str,
        skip: int = 0,
        lasting: Duration = "30s",
        matching: str | None = None,
        agent: str | None = None,
        lifetime: Duration | None = None,
    ) -> Fault:
        """Waits for one request, and breaks it: `trigger("lose_response", on="write")`.

        `skip` lets such requests through first. `lasting` is the duration of an action that takes
        time, such as `delay_response`. `matching`, such as `"PUT /v1/kv/*?cas"`, and the receiving
        `agent` narrow down which requests count.
        """
        return self._inject(
            "trigger",
            action=action,
            on=on,
            skip=skip,
            lasting=duration_text(lasting),
            matching=matching,
            agent=agent,
            lifetime=lifetime,
        )

    def random_faults(
        self,
        *kinds: str | Json,
        without: Iterable[str | Json] = (),
        seed: int | None = None,
        lifetime: Duration,
        allow_inconclusive: bool = False,
    ) -> Fault:
        """Injects faults that a seed picks, for at most 24 hours. Returns immediately.

        A kind is `defaults` for everything that a correct client must survive, `data_loss`, a
        single kind such as `crash` or `lost_response`, the name of a failure, or a fault such as
        `{"kind": "crash", "selector": "web-2"}`. By default, the seed is derived from the
        simulation's. `active()` lists the picked faults with IDs such as `f1.2`, and `undo()` ends
        them too. `without` lists kinds to leave out, such as `["session_loss"]`.
        """
        return self._inject(
            "random_faults",
            kinds=kinds or ["defaults"],
            without=as_list(without) or None,
            seed=seed,
            lifetime=lifetime,
            allow_inconclusive=allow_inconclusive,
        )

    def failures(self) -> dict[str, str]:
        """Returns the names that `fail()` accepts, each with what a client sees."""
        return {item["name"]: item["summary"] for item in self._control.call("GET", "/failures")}

    def active(self) -> list[Fault]:
        """Returns the active faults, oldest first."""
        return [Fault(self._control, response) for response in self._control.call("GET", "/faults")]

    def heal(self) -> None:
        """Undoes all faults."""
        self._control.call("DELETE", "/faults", waits="faults.heal")

    fail_async = async_form(fail)
    heal_async = async_form(heal)
    recover_async = async_form(recover)
    restart_async = async_form(restart)
    scale_async = async_form(scale)
    transfer_leadership_async = async_form(transfer_leadership)

    def _inject(
        self,
        kind: str,
        lifetime: Duration | None = None,
        allow_inconclusive: bool = False,
        **fields: Any,
    ) -> Fault:
        fault = {"kind": kind, "for": duration_text(lifetime), **fields}
        is_allowed = allow_inconclusive or self._allow_inconclusive
        response = self._control.call(
            "POST",
            "/faults",
            fault,
            query={"allow_inconclusive": is_allowed or None},
            waits=f"faults.{kind}" if hasattr(self, f"{kind}_async") else None,
        )
        return Fault(self._control, response, is_allowed)

    def _gap(self) -> str | None:
        """Checks the faults that no `with` block has checked. Returns why one is inconclusive."""
        return None if self._allow_inconclusive else _check(self._control, {})


def _check(control: Control, selection: Json) -> str | None:
    result = control.call("POST", "/test/check", selection)
    for warning in result["warnings"]:
        warnings.warn(warning, stacklevel=4)
    reason: str | None = result["inconclusive"]
    return reason
