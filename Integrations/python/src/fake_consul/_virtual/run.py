# SPDX-License-Identifier: MIT
"""One execution of a test's body, on a new cluster."""

from __future__ import annotations

import asyncio
import contextvars
import gc
import inspect
import itertools
import json
import os
import random
import signal
import sys
import threading
from collections.abc import Awaitable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Callable, NoReturn

from .._control import Control, Json, Rejected
from ..errors import FakeConsulError, InconclusiveError
from . import current
from .current import current_process
from .endpoint import LOCALHOST
from .failures import CallSite, Failure
from .incarnation import Incarnation, ProcessState
from .interpreter import Context, Interpreter
from .lockstep import Simulator
from .loop import Loop
from .network import Network
from .outside import Allowlist
from .processes import send_signal
from .scheduler import DEADLOCK, SECOND, Scheduler, Thread, escape, local
from .tracking import GRACE_PERIOD, Tracker

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_MAX_LISTED_WAITS = 20
_POLL_INTERVAL = 0.1
_FIRST_TICKET_INTERVAL = 0.001
_BOOT_DURATION = 20 * SECOND
_UPTIMES = (3_600 * SECOND, 200_000 * SECOND)
_WAITS_PER_COLLECTION = 5_000
_SOCKETS_PER_COLLECTION = 30
# This is above the limit of Linux, so no real process can be mistaken for a simulated one.
_FIRST_PID = 5_000_000


class Run(Control):
    """Connects the scheduler and the sockets to the simulator, whose control API it provides."""

    def __init__(
        self,
        simulator: Simulator,
        description: Json,
        on_time: Callable[[float], None],
        folder: Path,
        hosts: Mapping[str, str],
        allowlist: Allowlist,
    ) -> None:
        self.description = description
        self.folder = folder
        self.allowlist = allowlist
        self.seed = int(description["seed"])
        self.entropy = random.Random(f"entropy {self.seed}")
        self.scheduler = Scheduler(self.seed, self._advance, self._collect_garbage)
        self.agents: dict[str, Json] = {agent["name"]: agent for agent in description["agents"]}
        self.network: Network = Network(self.scheduler, description, hosts, allowlist)
        self.tracker = Tracker(self.scheduler)
        self.loops: list[Loop] = []
        self.excepthook = threading.excepthook
        self.processes: dict[str | None, Incarnation] = {}
        """The latest incarnation of each process."""
        self.starters: dict[str, Callable[[], None]] = {}
        self.on_return: Callable[[], None] = lambda: None
        self.on_address: Callable[[Json], None] = lambda agent: None
        self.gaps: list[str] = []
        self.observation_gaps: dict[object, str | None] = {}
        """The gap for each call of `Process.observe`, or `None` once it has succeeded."""
        self.invariants: list[Json] = []
        self.goals: dict[str, bool] = {}
        self._simulator = simulator
        self._on_time = on_time
        self._boots: dict[str, int | None] = {}
        """The instant at which each machine has booted, or `None` after a power loss."""
        self._pids = itertools.count(_FIRST_PID)
        self._context = contextvars.copy_context()
        self._simulator_time = 0
        self._next_event = 0
        """Before this time, a step that only serves to check the invariants can be left out."""
        self._wait_count = 0
        self._max_sockets = _SOCKETS_PER_COLLECTION
        self._committed: dict[object, Json] = {}
        self._reads: dict[str, Json] = {}

        for name, target in hosts.items():
            try:
                simulator.call("host", name=name.removesuffix("."), target=target)
            except Rejected as error:
                raise FakeConsulError(f"hosts[{name!r}] is invalid: {error}") from None

    def incarnation(
        self, name: str | None, agent: str, environment: Mapping[str, str], context: Context
    ) -> Incarnation:
        node, port = self.agents[agent]["node"], self.agents[agent]["port"]
        variables = dict(environment)
        # The test may use several agents, and python-consul prefers the variable to its arguments.
        if name:
            variables.setdefault("CONSUL_HTTP_ADDR", f"{LOCALHOST}:{port}")
        self.processes[name] = Incarnation(name, node, agent, next(self._pids), variables, context)
        return self.processes[name]

    def folder_of(self, agent: str) -> Path:
        (folder := self.folder / "machines" / agent).mkdir(parents=True, exist_ok=True)
        return folder

    def boot(self, agent: str) -> int:
        """Boots an agent's machine if it has lost power. Returns the instant of its last boot."""
        uptime = random.Random(f"uptime {self.seed} {agent}").randrange(*_UPTIMES)
        if (instant := self._boots.get(agent, -uptime)) is None:
            instant = self._boots[agent] = self.scheduler.now - _BOOT_DURATION
        return instant

    def start_thread(
        self, target: Callable[[], None], process: Incarnation, name: str = "MainThread"
    ) -> Thread:
        handle = threading.Thread(name=name, daemon=False)
        return self.scheduler.start(handle, partial(self._context.copy().run, target), process)

    def execute(self, body: Callable[[], object], time_limit: float) -> Json:
        """Runs a plain or async body, and returns the fields of the operation `end`.

        The run's threads stay blocked, so the interpreter must exit afterwards.
        """
        current.run = self
        context = Context(Interpreter({}), sys.argv, os.getcwd())
        test = self.incarnation(None, self.description["default_agent"], os.environ, context)
        self.start_thread(partial(self._run_test, body, time_limit), test)
        self.scheduler.run()
        self.network.outside.close_all()
        self._complete_failure()
        self._catch_up()

        failure = self.scheduler.failure
        return dict(
            failure=failure and {"message": failure.message, "identity": failure.identity},
            gaps=[*self.gaps, *filter(None, self.observation_gaps.values())],
            invariants=self.invariants,
            sometimes=list(self.goals),
            reached=[goal for goal, is_reached in self.goals.items() if is_reached],
        )

    def _run_test(self, body: Callable[[], object], time_limit: float) -> None:
        scheduler = self.scheduler
        time_out = self._time_limit_alarm = partial(self._time_out, time_limit)
        scheduler.alarms[time_out] = round(time_limit * SECOND)

        def final_waits() -> Iterator[float]:
            """Yields seconds to wait after the body has returned, until the result is certain."""
            self.on_return()
            while recovery := self.change("recovery", final=True)["duration"]:
                self.extend_time_limit(recovery)
                yield recovery / SECOND
            scheduler.check()
            # Later violations don't extend the run, because two conditions may alternate forever.
            violated = scheduler.alarms.keys() & scheduler.checks

            def stop_checking_when_recovered() -> None:
                violated.intersection_update(scheduler.alarms)
                if not violated:
                    scheduler.checks.clear()
                    limit = scheduler.now + round(time_limit + 2 * GRACE_PERIOD) * SECOND
                    scheduler.alarms = {time_out: limit}

            del scheduler.alarms[time_out]
            scheduler.checks.append(stop_checking_when_recovered)
            stop_checking_when_recovered()
            while violated:
                yield _POLL_INTERVAL
            yield from self.tracker.grace_periods()

        async def finish(work: Awaitable[object]) -> None:
            self.tracker.body = asyncio.current_task()
            try:
                await work
            except BaseException as error:
                self._test_raised(error)
            for seconds in final_waits():
                await asyncio.sleep(seconds)
            scheduler.end(None)

        try:
            if inspect.isawaitable(result := body()):
                asyncio.set_event_loop(loop := Loop())
                loop.run_until_complete(finish(result))
            for seconds in final_waits():
                scheduler.sleep(seconds)
        except BaseException as error:
            self._test_raised(error)
        scheduler.end(None)

    def _test_raised(self, error: BaseException) -> NoReturn:
        if isinstance(error, InconclusiveError):
            self.scheduler.abort(InconclusiveError(f"Seed {self.seed}: {error}"))
        self.scheduler.end(Failure.raised(error, "the test"))

    def extend_time_limit(self, nanoseconds: int) -> None:
        if self._time_limit_alarm in self.scheduler.alarms:
            self.scheduler.alarms[self._time_limit_alarm] += nanoseconds

    def _time_out(self, time_limit: float) -> None:
        if all(thread.blocker for thread in self.scheduler.threads):
            self.scheduler.end(DEADLOCK)

        message = (
            f"the test did not return within {time_limit:g}s of virtual time. "
            "If it needs more, pass a longer time_limit."
        )
        self.scheduler.end(Failure(message, "time limit", lists_tasks=True))

    def _waits(self) -> list[str]:
        """Returns the place of each thread and task, first those that wait for a lock."""
        waits = [
            f"{thread.handle.name} of {thread.process.name or 'the test'} waits at {place}"
            for thread in sorted(self.scheduler.threads, key=lambda thread: not thread.blocker)
            if (place := CallSite(thread.frame).with_libraries())
        ]
        waits += [wait for loop in self.loops if not loop.process.is_dead for wait in loop.waits()]
        return waits[:_MAX_LISTED_WAITS]

    def _complete_failure(self) -> None:
        """Adds the problems that are only certain at the end. They may have caused a failure."""
        failure = self.scheduler.failure
        if failure and failure.identity is None:
            return
        if failure and failure.lists_tasks:
            failure = replace(failure, message="\n  ".join([failure.message, *self._waits()]))

        unreported = [found for loop in self.loops for found in loop.unreported_failures()]
        earlier = (
            unreported[0] if unreported else self.tracker.first_failure(with_grace=not failure)
        )
        if failure and earlier and earlier.error is not failure.error:
            failure = replace(failure, message=f"{failure.message}\nBefore that, {earlier.message}")
        self.scheduler.failure = self.network.first_escape() or failure or earlier

    # Operations of the protocol

    def require_inside(self) -> None:
        if local.thread is None:
            raise FakeConsulError("`sim` only works in the threads of its run, until the run ends.")

    def committed(self, **query: str | bool) -> Json:
        self.require_inside()
        key = tuple(query.items())
        if key not in self._committed:
            self._committed[key] = self._call("committed", **query)
        return self._committed[key]

    def note(self, text: str) -> None:
        self.require_inside()
        if self.description["final"]:
            valid = text[:2000].encode(errors="replace").decode()
            self._call("note", text=valid, process=current_process().name)

    def change(self, op: str, /, **fields: Any) -> Json:
        """Performs an operation after the earlier actions, and handles its immediate events."""
        self.require_inside()
        self._step(self.scheduler.now)
        response = self._call(op, **fields)
        self._step(self.scheduler.now)
        if not current_process().is_running:
            self.scheduler.wait(lambda: True)
        return response

    def _send(
        self, method: str, target: str, body: Json | None, waits: str | None
    ) -> tuple[int, str]:
        status, text = self._send_once(method, target, body)
        pause = _FIRST_TICKET_INTERVAL
        while status == 202:  # The operation needs virtual time.
            self.scheduler.sleep(pause)
            pause = min(2 * pause, _POLL_INTERVAL)
            ticket = f"/sim/v1/tickets/{json.loads(text)['ticket']}"
            response = self._call("control", method="GET", target=ticket)
            status, text = response["status"], response["body"]
        return status, text

    def _send_once(self, method: str, target: str, body: Json | None) -> tuple[int, str]:
        self.require_inside()
        if method != "GET":
            response = self.change("control", method=method, target=target, body=body)
        elif target in self._reads:
            response = self._reads[target]
        else:
            response = self._reads[target] = self._call("control", method=method, target=target)
        return response["status"], response["body"]

    def _call(self, op: str, /, **fields: Any) -> Json:
        self._next_event = 0
        try:
            if op != "step" or fields["actions"]:
                self._catch_up()
            return self._simulator.call(op, **fields)
        except Rejected:
            raise
        except FakeConsulError as error:
            self.scheduler.abort(error)

    def _catch_up(self) -> None:
        """Moves the simulator's clock over the steps that were left out."""
        if self._simulator_time < self.scheduler.now:
            self._simulator_time = self._simulator.call("step", until=self.scheduler.now)["now"]

    def _collect_garbage(self) -> None:
        """Collects at points that repeat, and before dropped clients exceed a connection limit."""
        self._wait_count += 1
        sockets = self.network.descriptors
        if self._wait_count % _WAITS_PER_COLLECTION == 0 or len(sockets) >= self._max_sockets:
            gc.collect()
            self._max_sockets = len(sockets) + _SOCKETS_PER_COLLECTION

    def _follow(self, name: str, state: ProcessState) -> None:
        if name not in self.processes or self.processes[name].is_dead:
            self.starters[name]()
        self.processes[name].change(state, self.scheduler.now)
        if state is ProcessState.DEAD:
            for thread in self.scheduler.threads_of(self.processes[name]):
                self._reject_unfinished_import(thread)
            self.scheduler.kill(self.processes[name])

    def _reject_unfinished_import(self, thread: Thread) -> None:
        """The module would stay locked, so the next process to import it would wait forever."""
        if thread.imports and not thread.process.program:
            action = f"was still being imported when {thread.process} died"
            advice = (
                "Functions share modules. Import it before you start them, "
                "or pass a script or a module to sim.process."
            )
            self.scheduler.end(escape(action, advice, CallSite(thread.frame)))

    def _advance(self, deadline: int) -> None:
        if not self.network.exchange_outside():
            self._step(deadline)

    def _step(self, deadline: int) -> None:
        now, events = deadline, []
        quiet_until = min([self._next_event, *(t.deadline for t in self.scheduler.threads)])
        if (actions := self.network.take_actions()) or deadline >= quiet_until:
            response = self._call("step", until=deadline, actions=actions)
            now, events = response["now"], response["events"]
            self._simulator_time, self._next_event = now, response["next_event"] or 0
            if "stop" in response:
                self.scheduler.end(None)

        self._reads.clear()
        self.scheduler.set_time(now)
        self._on_time(now / SECOND)

        for event in events:
            if event["event"] == "process":
                self._follow(event["name"], ProcessState(event["state"]))
                if event["power_loss"]:
                    self._boots[self.processes[event["name"]].agent] = None
            elif event["event"] == "signal":
                self.processes[event["name"]].may_exit = True
                send_signal(self.processes[event["name"]], signal.Signals[event["signal"]])
            elif event["event"] == "address":
                agent = self.agents[event["name"]]
                agent["host"] = event["host"]
                self.on_address(agent)
            elif event["event"] == "changed":
                self._committed.clear()
            else:
                self.network.handle(event)
