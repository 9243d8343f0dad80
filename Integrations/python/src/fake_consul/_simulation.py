# SPDX-License-Identifier: MIT
"""The inside of a simulation test, in which your code runs in virtual time."""

from __future__ import annotations

import asyncio
import inspect
import math
import os
import sys
import warnings
from collections.abc import Awaitable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Callable, Literal, TypeVar

from ._agent import Agent
from ._cluster import Cluster
from ._conditions import Condition
from ._control import Json, NotFound, Rejected
from ._eventually import Eventually
from ._http import Response, request
from ._simulated_process import Process
from ._values import Duration, as_list, duration_text, to_seconds
from ._virtual.current import current_process
from ._virtual.failures import CallSite, Failure
from ._virtual.interpreter import Context
from ._virtual.loop import Loop, run_on_new_loop
from ._virtual.processes import run_main
from ._virtual.programs import Program
from ._virtual.run import Run
from ._virtual.scheduler import SECOND
from ._waiting import running_loop
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

T = TypeVar("T")

# The virtual seconds for which `kv` waits for a working cluster.
_HELPER_TIMEOUT = 180
_HELPER_INTERVAL = 0.5
_REQUEST_TIMEOUT = 60
_NOT_ASYNC = "Let it read your code's state or sim.committed, without awaiting."


class Simulation(Cluster):
    """One run of a simulation test, with a new cluster. It is the test's argument `sim`."""

    seed: int
    """The seed, which picks the faults, the timing and the random numbers."""
    servers: list[Agent]
    """The servers of all datacenters."""
    clients: list[Agent]
    """The client agents of all datacenters."""

    def __init__(self, run: Run) -> None:
        agents = [_agent(fields) for fields in run.agents.values()]
        super().__init__(run, {agent.name: agent for agent in agents})
        self._run = run
        self._scheduler = run.scheduler
        self.seed = run.seed
        self.servers = [agent for agent in agents if agent.is_server]
        self.clients = [agent for agent in agents if not agent.is_server]
        # Processes and the test keep their agents, which must follow a machine to its new address.
        run.on_address = lambda new: vars(self.agents[new["name"]]).update(vars(_agent(new)))
        run.on_return = self._on_return

    def __repr__(self) -> str:
        return f"<simulation with seed {self.seed}>"

    def spawn(self, work: Awaitable[T]) -> asyncio.Future[T]:
        """Starts a task, such as your service's main loop. The run fails as soon as it raises.

        The task runs on the caller's event loop until the test returns.
        """
        self._run.require_inside()
        if not isinstance(loop := running_loop(), Loop):
            raise FakeConsulError("sim.spawn needs an async test. Use sim.process, or a thread.")
        return loop.supervise(work, f"the task spawned at {CallSite().place}")

    def process(
        self,
        name: str,
        main: str | os.PathLike[str] | Callable[[Process], object],
        *,
        on: Agent,
        args: Sequence[str] = (),
        env: Mapping[str, str] | None = None,
        restart: Literal["always", "on_failure", "never"] | None = None,
        restart_delay: float = 1,
        token_rules: str | None = None,
    ) -> Process:
        """Starts a process of your application on the machine of an agent:

            sim.process("web-1", "app.py", on=sim.clients[0])
            sim.process("web-2", "uvicorn", args=["app:app"], on=sim.clients[1])
            sim.process("worker-1", lambda process: Worker().run(), on=sim.clients[0])
            sim.faults.pause("worker-1", lifetime=30)

        If `main` is a script or the name of a module, it runs with `args` as under `python` or
        `python -m`, in its machine's `folder`, which is also its default `HOME`. Each start imports
        its modules and libraries anew, so the test's imports and patches don't reach it. Read its
        state with `Process.observe`.

        A plain or an async function shares all modules with the test. It runs again after each
        restart, so create the process's state inside it.

        The process has its own PID, and a copy of the test's environment with the variables in
        `env`. A graceful restart sends it SIGTERM; a crash runs no cleanup.

        With `restart`, the process exits like a Python program when `main` returns or raises. As
        under systemd, it starts again after `restart_delay` seconds if the policy says so. Without
        `restart`, its threads and tasks outlive `main`, and an exception or an exit fails the run
        unless it follows SIGTERM. A failed assertion always fails the run.

        With `token_rules`, its `CONSUL_HTTP_TOKEN` is an ACL token with these rules.

        Raises `FakeConsulError` if the name is invalid or taken, the script doesn't exist, or the
        token can't be created.
        """
        if isinstance(args, str) or not all(isinstance(text, str) for text in args):
            raise TypeError(f"args must be a list of strings, not {args!r}.")
        code = Program(main, args) if isinstance(main, (str, os.PathLike)) else _checked(main)
        if not isinstance(on, Agent):
            raise TypeError(f"on must be an agent, such as sim.clients[0], not {on!r}.")
        if not all(isinstance(text, str) for entry in (env or {}).items() for text in entry):
            raise TypeError(f"env must have only strings, not {env!r}.")
        if name in self._run.starters:
            raise FakeConsulError(f"{name!r} is already the name of a process.")

        handle = Process(name, on)
        home = {"HOME": str(handle.folder)} if isinstance(code, Program) else {}
        environment = {**os.environ, **home, **(env or {})}
        if token_rules is not None:
            environment["CONSUL_HTTP_TOKEN"] = self.token_for(token_rules)

        run, interpreter = self._run, current_process().context.interpreter
        argv, folder = [*sys.argv[:1], *(args or sys.argv[1:])], os.getcwd()

        def start() -> None:
            incarnation = partial(run.incarnation, name, on.name, environment)
            target: Callable[[], object]
            if isinstance(code, Program):
                started = incarnation(code.new_context(run.folder_of(on.name)))
                started.program, started.booted_at = code.name, run.boot(on.name)
                target = code.run
            else:
                started = incarnation(Context(interpreter, argv, folder))
                target = partial(code, Process(name, on, started))

            handle._incarnation, started.may_exit = started, restart is not None
            run.start_thread(partial(run_main, target), started)

        self._run.starters[name] = start
        self._run.change(
            "process",
            name=name,
            agent=on.name,
            restart=restart and restart.replace("-", "_"),
            restart_delay=duration_text(restart_delay),
        )
        return handle

    def always(
        self,
        name: str,
        condition: Callable[[], object],
        *,
        tolerance: Duration = 0,
        showing: Callable[[], object] | None = None,
    ) -> None:
        """Fails the run as soon as the condition is false or raises.

        From now on, it is checked whenever a task or a thread waits, after every event, and every
        second. It must not sleep or send requests. As with every condition, its result counts as
        in an `if`, and a failed assertion counts as false. It runs on the test's thread.

        After a violation, the report shows the result of `showing`, such as `lambda: leaders`.

        With a `tolerance`, the run fails only when every check has been false for that many virtual
        seconds. The condition is also checked at that deadline, and a true check resets the period.
        If the test returns while the condition is false, the run continues until it is true or the
        tolerance has passed. Raises `ValueError` if the tolerance is negative or not finite.
        """
        tolerance = to_seconds(tolerance)
        if not 0 <= tolerance < math.inf:
            raise ValueError("The tolerance must be finite, and must not be negative.")

        site, scheduler = CallSite(), self._scheduler
        checked = Condition(condition, site.traceback)
        message = f'"{name}" was violated' + (f" for {tolerance:g}s" if tolerance else "")
        period = round(tolerance * SECOND)

        def check() -> None:
            # While the condition is false, this is also an alarm, to be called at the deadline.
            if checked.is_true(_NOT_ASYNC):
                scheduler.alarms.pop(check, None)
            elif scheduler.now >= scheduler.alarms.setdefault(check, scheduler.now + period):
                values = f": {showing()!r:.1000}" if showing else ""
                self._fail(site.failure(message, values), checked)

        self._add_check(check)
        self._run.invariants.append(
            {"name": site.describe(f'"{name}"'), "since": self._scheduler.now}
        )

    def note(self, text: object) -> None:
        """Adds an event of your own to the timeline of a failed run, such as "becomes the leader".

        It is listed under the caller's process, and doesn't affect the run.
        """
        self._run.note(str(text))

    def sometimes(self, name: str, condition: Callable[[], object]) -> None:
        """Fails the test unless the condition is true at some moment, in at least one seed.

        Use it to check that the test covers the case that it was written for. The condition is
        checked like that of `always`.
        """
        site = CallSite()
        goals, goal = self._run.goals, site.describe(f'"{name}"')
        checked = Condition(condition, site.traceback)

        def check() -> None:
            goals[goal] = goals[goal] or checked.is_true(_NOT_ASYNC)

        goals.setdefault(goal, False)
        self._add_check(check)

    def token_for(self, rules: str) -> str:
        """Like `Cluster.token_for`, but an error ends the whole test, because no seed causes it."""
        try:
            return super().token_for(rules)
        except Rejected as error:
            message = CallSite().describe(f"Can't create the token: {error}")
            self._scheduler.abort(FakeConsulError(message))

    def _fail(self, failure: Failure, condition: Condition) -> None:
        failure = replace(failure, message=failure.message + condition.detail)
        if error := condition.error:
            failure = replace(failure, traceback=error.__traceback__)
        # A condition that reads the wrong copy fails in every run.
        if self._run.description["first"] and (hint := self._unobserved_copies()):
            failure = replace(failure, message=f"{failure.message}\n{hint}")
        self._scheduler.end(failure)

    def _on_return(self) -> None:
        if gap := self.faults._gap():
            self._run.gaps.append(gap)
        # This is no gap, because the test may have imported only a constant.
        if self._run.invariants and (hint := self._unobserved_copies()):
            warnings.warn(hint, stacklevel=1)

    def _unobserved_copies(self) -> str | None:
        """Returns a hint if the test imports the code of a program, and never observes one."""
        if self._run.observation_gaps:
            return None
        for process in self._run.processes.values():
            if process.program and (files := process.context.interpreter.files_in_common()):
                names = sorted({os.path.basename(path) for path in files} - {"__init__.py"})
                return (
                    f"The test has its own copy of {', '.join(names[:3]) or 'a package'}, "
                    f"which {process} doesn't change. To read its state, use process.observe."
                )
        return None

    def _add_check(self, check: Callable[[], None]) -> None:
        self._run.require_inside()
        self._scheduler.checks.append(check)
        self._scheduler.check()

    def eventually(self, name: str, condition: Callable[[], object], *, within: Duration) -> Any:
        """Waits until the condition is true, and fails the run after `within` virtual seconds.

        The condition is checked after every event. It may be `async`, or send requests; then it is
        checked every 100 ms. A `KeyError` or an `IndexError` counts as false. On an event loop,
        await the result. Elsewhere, the call blocks.
        """
        self._run.require_inside()
        site, within = CallSite(), to_seconds(within)
        checked = Condition(condition, site.traceback, waits=True)
        failure = site.failure(f'"{name}" was still false after {within:g}s')
        gap = site.describe(f'"{name}"') + " was never true: await it in the test"
        wait = Eventually(self._run, checked, within, partial(self._fail, failure, checked))
        return self._required(gap, wait.on_loop if running_loop() else wait.blocking)

    def random_faults(
        self, *kinds: str | Json, without: Iterable[str | Json] = (), seconds: Duration
    ) -> Any:
        """Injects faults that the search picks for some virtual seconds, and then undoes them.

        `kinds` and `without` are as in `Faults.random_faults`. The default is everything that a
        correct client must survive. Start your processes first, so that they get faults too. On an
        event loop, await the result. Elsewhere, the call blocks. If a blocking query is still
        half-open at the end, it returns only when that query is overdue.
        """
        self._run.require_inside()
        duration = to_seconds(seconds)
        fault = {
            "kind": "random_faults",
            "kinds": kinds or ["defaults"],
            "without": as_list(without),
            "for": duration_text(duration),
        }

        async def play() -> None:
            schedule = self._run.change("random_faults", fault=fault)["id"]
            try:
                await asyncio.sleep(duration)
            finally:
                with suppress(NotFound):
                    self._run.call("DELETE", f"/faults/{schedule}")
            if recovery := self._run.change("recovery")["duration"]:
                self._run.extend_time_limit(recovery)
                await asyncio.sleep(recovery / SECOND)

        gap = CallSite().describe("random_faults") + " did not finish: await it in the test"
        return self._required(gap, play)

    def _required(self, gap: str, work: Callable[[], Any]) -> Any:
        """Makes the run inconclusive unless the work completes, even if it never starts."""

        async def complete() -> None:
            await work()
            self._run.gaps.remove(gap)

        self._run.gaps.append(gap)
        if running_loop():
            return complete()
        if inspect.isawaitable(result := work()):
            run_on_new_loop(result)
        self._run.gaps.remove(gap)

    def _request_leader(self, method: str, target: str, body: bytes | None, waits: str) -> Response:
        """Repeats the request during an outage, because a test can't know its random faults."""
        end = self._scheduler.now + _HELPER_TIMEOUT * SECOND
        while self._scheduler.now < end:
            with suppress(FakeConsulError):
                response = self._request_once(method, target, body)
                if response.status < 500 and response.status != 429:
                    return response
            self._scheduler.sleep(_HELPER_INTERVAL)
        return self._request_once(method, target, body)

    def _request_once(self, method: str, target: str, body: bytes | None) -> Response:
        if (leader := self.leader) is None:
            raise FakeConsulError(
                f"There is no leader. None was elected within {_HELPER_TIMEOUT}s, "
                "so undo your faults first."
            )

        address = self.agents[leader].address
        headers = {"X-Consul-Token": self._run.description["helper_token"]}
        try:
            return request(address, method, target, body, headers, _REQUEST_TIMEOUT)
        except OSError as error:
            message = f"{method} {target}: {leader} did not respond ({error})."
            raise FakeConsulError(message) from None

    def _read_committed(self, **query: str | bool) -> Json:
        return self._run.committed(**query)


def _checked(main: Callable[[Process], object]) -> Callable[[Process], object]:
    """With a restart policy, a `main` that can't be called would just exit again and again."""
    if not callable(main):
        raise TypeError("main must be a function, script or module, to run after each restart.")
    try:
        with suppress(ValueError):  # Some built-in functions have no signature.
            inspect.signature(main, follow_wrapped=False).bind(None)
    except TypeError:
        raise TypeError("main must take one argument, the process: lambda _: run()") from None
    return main


def _agent(fields: dict[str, Any]) -> Agent:
    http, dns = (fields[key] and f"{fields['host']}:{fields[key]}" for key in ("port", "dns_port"))
    return Agent(fields["name"], fields["datacenter"], fields["server"], http, dns)
