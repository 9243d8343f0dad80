# SPDX-License-Identifier: MIT
"""The process that forks the runs of a test. It never runs the user's code itself."""

from __future__ import annotations

import faulthandler
import itertools
import os
import re
import shutil
import sys
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from functools import partial
from multiprocessing.connection import Connection, wait
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Callable

from ._control import Json
from ._forking import Fork, PortableError, flush_output
from ._framework import Framework
from ._records import Records
from ._virtual.failures import Failure
from ._virtual.lockstep import Disconnected, Simulator, SimulatorProcess
from .errors import FakeConsulError, SimulationFailed

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_CRASH_FILE = "crash"
_MAX_CRASH_LINES = 12
_EXIT_TIMEOUT = 5
_ADVICE = "If that passes, the failure depends on other tests, or on PYTHONHASHSEED through a set."
_EXAM = "To test the whole program as it is, use the exam: fake-consul exam -- COMMAND"


class _NeedsTerminal(Exception):
    """A run has reached a breakpoint while others were running."""


@dataclass(frozen=True)
class Plan:
    framework: Framework
    flags: list[str]
    begin: Json
    """The fields of the operation `begin`."""
    prepare: Callable[[], object]
    run: Callable[[Simulator, Json, Path], tuple[Json, Failure | None]]
    """Performs a run in its folder. Returns the fields of the operation `end`, and the failure."""


@dataclass
class Outcome:
    result: Json = field(default_factory=dict)
    traces: dict[int, str] = field(default_factory=dict)
    records: Records = field(default_factory=Records)
    error: PortableError | None = None
    folder: Path | None = None


@dataclass(frozen=True)
class _Progress:
    text: str = ""
    found: Sequence[str] = ()


def search(plan: Plan, jobs: int) -> Outcome:
    """Performs all runs of a test, up to `jobs` at a time. Raises the error that ends the test."""
    with suppress(_NeedsTerminal), TemporaryDirectory(prefix="fake-consul-") as folder:
        return _search(plan, jobs, Path(folder))

    plan.framework.expect_debugger()
    return search(plan, 1)


def _search(plan: Plan, jobs: int, folder: Path) -> Outcome:
    framework = plan.framework
    template = Fork(lambda parent: _Template(plan, jobs, folder, parent).main())
    try:
        while isinstance(outcome := template.receive(), _Progress):
            for line in outcome.found:
                framework.show_failure(line)
            framework.show_progress(outcome.text)
            if not outcome.text and framework.debugs:
                framework.expect_debugger()
    except BaseException:  # Ctrl-C, or pytest-timeout.
        with suppress(OSError):
            template.channel.send("stop")
            while template.channel.poll(_EXIT_TIMEOUT) and template.receive() is not None:
                pass
        raise
    finally:
        ending = template.kill()
        framework.show_progress("")

    if not isinstance(outcome, Outcome):
        raise FakeConsulError(f"The process that starts the runs {ending}.")
    if outcome.result:
        framework.remembered = (outcome.result["failure"] or {}).get("remembered")
    if outcome.folder:
        framework.adopt(outcome.folder)
    outcome.records.publish()
    if outcome.error:
        raise outcome.error.restored(framework.exceptions)
    return outcome


@dataclass
class _Run:
    simulator: Simulator
    description: Json
    folder: Path
    process: Fork
    identity: str | None = None


class _Template:
    """Sends its `_Progress` to its parent, and then an `Outcome`."""

    def __init__(self, plan: Plan, jobs: int, folder: Path, parent: Connection) -> None:
        self._plan = plan
        self._jobs = jobs
        self._folders = (folder / str(number) for number in itertools.count())
        self._parent = parent
        self._outcome = Outcome()
        self._running: dict[object, _Run] = {}
        self._failed: dict[int, _Run] = {}
        """By ID, the run that a report would describe. Its process waits with its frames."""

    def main(self) -> None:
        plan = self._plan
        try:
            self._process = SimulatorProcess(plan.flags, plan.framework.environment, self._jobs)
            with closing(self._process):
                try:
                    self._search()
                except Disconnected as error:
                    raise self._process.explain(error) from None
            self._report()
        except Exception as error:
            is_expected = isinstance(error, FakeConsulError)
            self._outcome.error = PortableError(
                error.with_traceback(None) if is_expected else error
            )
        finally:
            for run in (*self._running.values(), *self._failed.values()):
                run.process.kill()

        flush_output()
        self._parent.send(self._outcome)

    def _search(self) -> None:
        simulator, *idle = self._process.connections
        simulator.send("begin", **self._plan.begin)
        self._plan.prepare()
        if sys.platform == "darwin":
            # urllib would ask the system for proxies, which is not safe after a fork.
            os.environ.setdefault("no_proxy", "*")
        response = simulator.receive()
        self._process.print_notes()

        while "result" not in response:
            self._parent.send(_Progress(response["progress"], response["found"]))
            if "run" not in response:
                idle.append(simulator)
            else:
                self._start(simulator, response["run"])
                if idle:
                    simulator = idle.pop()
                    response = simulator.call("next")
                    continue

            run = self._running[self._wait_for(list(self._running))]
            simulator, response = run.simulator, self._end(run)

        self._outcome.result = response["result"]
        for run in self._running.values():
            run.process.kill()

    def _wait_for(self, channels: list[Any]) -> object:
        ready = wait([self._parent, *channels])
        if self._parent in ready:
            raise FakeConsulError("The test has ended.")
        return ready[0]

    def _start(self, simulator: Simulator, description: Json) -> None:
        (folder := next(self._folders)).mkdir()
        process = Fork(partial(self._perform, simulator, description, folder))
        self._running[process.channel] = _Run(simulator, description, folder, process)

    def _end(self, run: _Run) -> Json:
        """Tells the simulator how a run has ended, and returns its response."""
        message = run.process.receive()
        if isinstance(message, PortableError):
            raise message.restored()
        if message is None:
            message = {"failure": _crash(run)}, Records()
            run.simulator.resynchronize()

        fields, records = message
        response = run.simulator.call("end", **fields)
        self._outcome.records.add(records)
        self._outcome.traces.setdefault(int(run.description["seed"]), response["trace"])

        del self._running[run.process.channel]
        # A violation has no frames to keep, and the last run is the one that its report describes.
        failure = None if response["rule"] else fields["failure"]
        if unneeded := self._keep(run, failure) if failure else run:
            unneeded.process.kill()
            if self._outcome.folder:
                shutil.rmtree(self._outcome.folder, ignore_errors=True)
            self._outcome.folder = unneeded.folder
        return response

    def _keep(self, run: _Run, failure: Json) -> _Run | None:
        """Keeps a failed run if a report may describe it. Returns the run that is left over."""
        run_id, run.identity = run.description["id"], failure.get("identity")
        earlier = self._failed.get(run_id)
        if earlier and not (run.description["final"] and run.identity == earlier.identity):
            return run
        self._failed[run_id] = run
        return earlier

    def _report(self) -> None:
        result = self._outcome.result
        if result["verdict"] != "failed":
            return

        message = result["message"].rstrip()
        if result["repeats"]:
            message = re.sub(r"(?m)^Reproduce it with: .*", rf"\g<0>\n{_ADVICE}", message)
        self._outcome.error = PortableError(SimulationFailed(message))
        failure = result["failure"]
        if failure and not failure["rule"] and (run := self._failed.get(failure["run"])):
            self._outcome.folder = run.folder
            self._parent.send(_Progress())
            with suppress(OSError):  # It has crashed.
                run.process.channel.send(message)
                self._wait_for([run.process.channel])
                self._outcome.error = run.process.receive() or self._outcome.error

    # In the process of a run

    def _perform(
        self, simulator: Simulator, description: Json, folder: Path, template: Connection
    ) -> None:
        framework, records = self._plan.framework, Records()
        self._parent.close()
        self._process.disown()
        self._process.share_core(simulator)
        faulthandler.enable(os.open(folder / _CRASH_FILE, os.O_WRONLY | os.O_CREAT), False)
        if self._jobs > 1:
            _intercept_breakpoints(template)

        records.start()
        failure = error = None
        try:
            with framework.around_run(description["id"], folder):
                fields, failure = self._plan.run(simulator, description, folder)
        except Disconnected as disconnected:
            return template.send(PortableError(disconnected))
        except BaseException as raised:
            error = None if failure else raised
        # A thread that has stalled may still run, and the next run gets this connection.
        simulator.close()
        records.stop()
        flush_output()

        if failure and isinstance(failure.error, framework.outcomes):
            error = failure.error
        if error:
            # It must wait for the earlier seeds like a failure, but needs no rerun.
            fields = {"failure": {"message": type(error).__name__}}
        template.send((fields, records))

        report = template.recv()
        if failure and not error:
            if failure.identity is None:
                report = f"Not supported (seed {description['seed']}): {failure.message}\n{_EXAM}"
            error = SimulationFailed(report).with_traceback(failure.traceback)
            error.__cause__ = failure.error and failure.error.__cause__
        assert error
        portable = PortableError(error)
        framework.examine(error, folder)
        flush_output()
        template.send(portable)


def _intercept_breakpoints(template: Connection) -> None:
    def give_up(*_: object, **__: object) -> None:
        template.send(PortableError(_NeedsTerminal()))
        template.recv()

    if os.environ.get("PYTHONBREAKPOINT") != "0":
        sys.breakpointhook = give_up
    for debugger in filter(None, map(sys.modules.get, ("pdb", "ipdb", "pytest"))):
        setattr(debugger, "set_trace", give_up)


def _crash(run: _Run) -> Json:
    identity = f"the interpreter {run.process.kill()}"
    stack = []
    with suppress(OSError):
        lines = (run.folder / _CRASH_FILE).read_text(errors="replace").splitlines()
        stack = [line for line in lines if line.startswith("  File ")][:_MAX_CRASH_LINES]
    return {"message": "\n".join([identity, *stack]), "identity": identity}
