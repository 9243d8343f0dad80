# SPDX-License-Identifier: MIT
"""Each run has its own process, and runs overlap."""

import ctypes
import os
import resource
import signal
import subprocess
import sys
import time
import traceback
from pathlib import Path

import pytest

from fake_consul import FakeConsulError, SimulationFailed, _forking, find_binary, simulate

LIBC = ctypes.CDLL(None)  # The simulation doesn't replace its functions.


@pytest.fixture(autouse=True)
def three_cores(monkeypatch):
    monkeypatch.setattr(_forking, "usable_cores", lambda: 3)


def test_no_run_sees_the_memory_of_another():
    seen = []

    def body(sim):
        seen.append(sim.seed)
        assert seen == [sim.seed]

    assert list(simulate(body, seeds=range(5), allow_inconclusive=True).traces) == [0, 1, 2, 3, 4]
    assert seen == []


def test_the_lowest_seed_is_reported_even_if_it_fails_last(tmp_path):
    def body(sim):
        if sim.seed == 0:  # The other runs wait for the first.
            return
        (tmp_path / str(sim.seed)).touch()
        while not (tmp_path / "3").exists():
            LIBC.usleep(1000)
        raise ValueError(f"in seed {sim.seed}")

    with pytest.raises(SimulationFailed, match="^Run 2 .* in seed 1") as failure:
        simulate(body, seeds=range(4))
    assert "raise ValueError(f" in "".join(traceback.format_exception(None, failure.value, None))


@pytest.mark.parametrize("settings", [{"parallel": False}, {"allow_outside": ["localhost:6379"]}])
def test_runs_that_share_state_do_not_overlap(tmp_path, settings):
    def body(sim):
        (tmp_path / "running").mkdir()
        LIBC.usleep(100_000)
        (tmp_path / "running").rmdir()

    simulate(body, seeds=range(3), allow_inconclusive=True, **settings)


def exit_during_an_operation(sim):
    sim._run._simulator._write(b'{"op": "committed"}\n{"op": ')
    LIBC._exit(0)


@pytest.mark.parametrize(
    "crash, text",
    [
        (lambda sim: os.abort(), "was killed by SIGABRT\n  File .*test_runs.py"),
        (exit_during_an_operation, "exited with status 0"),
    ],
)
def test_a_crash_of_the_interpreter_is_reported_with_its_seed(crash, text):
    def body(sim):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        if sim.seed == 2:
            crash(sim)

    with pytest.raises(SimulationFailed, match=f"^Run 3 .* the interpreter {text}") as failure:
        simulate(body, seeds=range(4))
    assert "Reproduce it with: FAKE_CONSUL_SEED=2 " in str(failure.value)


@pytest.fixture
def simulator_pid(tmp_path, monkeypatch):
    script = tmp_path / "simulator"
    script.write_text(f'#!/bin/sh\necho $$ > "$0.pid"\nexec "{find_binary()}" "$@"\n')
    script.chmod(0o755)
    monkeypatch.setenv("FAKE_CONSUL_BINARY", str(script))
    return lambda: int(Path(f"{script}.pid").read_text())


def test_the_test_ends_when_the_simulator_dies(simulator_pid):
    def body(sim):
        LIBC.kill(simulator_pid(), 9)
        while True:
            time.sleep(1)

    with pytest.raises(FakeConsulError, match="exited with status -9"):
        simulate(body, time_limit=1e8)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_no_process_outlives_the_test(simulator_pid, number):
    program = """if True:
        import fake_consul, signal
        def body(sim):
            print("running", flush=True)
            while True: pass
        signal.signal(signal.SIGINT, signal.default_int_handler)
        fake_consul.simulate(body, seeds=range(9))
    """
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE) as test:
        test.stdout.readline()
        test.send_signal(number)
        test.stdout.read()  # The pipe ends with the last forked process.

    assert test.returncode == -number
    with pytest.raises(ProcessLookupError):
        os.kill(simulator_pid(), 0)
