# SPDX-License-Identifier: MIT
"""Ordinary programs: plain functions with their own loops, environments and signal handlers."""

import _thread
import asyncio
import atexit
import os
import platform
import signal
import sys
import threading
import time
from contextlib import asynccontextmanager

import consul
import fastapi
import pytest
import requests
import uvicorn

from fake_consul import FakeConsulError, SimulationFailed, simulate

simulation = pytest.mark.consul_simulation(servers=1, clients=1, allow_inconclusive=True)


def deregister():
    consul.Consul().agent.service.deregister("api")


def with_handler():
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    stop.wait()
    deregister()


def with_atexit():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    atexit.register(deregister)
    time.sleep(1000)


def with_thread():
    signal.signal(signal.SIGTERM, lambda *_: None)
    signal.pause()
    threading.Timer(1, deregister).start()


async def with_loop():
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    await stop.wait()
    await asyncio.to_thread(deregister)


def with_wakeup_descriptor():
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    signal.signal(signal.SIGTERM, lambda *_: None)
    assert signal.set_wakeup_fd(writer) == -1
    assert os.read(reader, 1)[0] == signal.SIGTERM
    deregister()


def with_thread_that_joins_the_main_thread():
    threading.Thread(target=lambda: threading.main_thread().join() or deregister()).start()
    signal.signal(signal.SIGTERM, lambda *_: None)
    signal.pause()


def with_uvicorn():
    @asynccontextmanager
    async def lifespan(app):
        yield
        deregister()

    app = fastapi.FastAPI(lifespan=lifespan)
    app.get("/")(lambda: consul.Consul().kv.put("k", "v"))
    uvicorn.run(app, port=8000)


def without_handler():
    atexit.register(deregister)
    try:
        time.sleep(1000)
    finally:
        deregister()


def ignoring():
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    without_handler()


@simulation
@pytest.mark.parametrize(
    "program, graceful, deregisters, seconds",
    [
        (with_handler, True, True, 0),
        (with_handler, False, False, 0),
        (with_atexit, True, True, 0),
        (with_thread, True, True, 1),
        (with_loop, True, True, 0),
        (lambda: asyncio.run(with_loop()), True, True, 0),
        (with_wakeup_descriptor, True, True, 0),
        (with_thread_that_joins_the_main_thread, True, True, 0),
        (with_uvicorn, True, True, 0),
        (without_handler, True, False, 0),
        (ignoring, True, False, 30),
    ],
)
def test_a_graceful_restart_sends_sigterm(sim, program, graceful, deregisters, seconds):
    sim.register("api")
    process = sim.process("api", lambda _: program(), on=sim.clients[0])
    time.sleep(5)

    start = time.monotonic()
    sim.faults.restart("api", graceful=graceful, down=5)
    sim.eventually("an exit", lambda: not process.is_running, within=60)
    assert round(time.monotonic() - start) == seconds
    assert bool(sim.committed.instances("api")) != deregisters
    sim.eventually("a restart", lambda: process.is_running, within=6)


@simulation
@pytest.mark.parametrize(
    "interrupt",
    [
        _thread.interrupt_main,
        lambda: signal.pthread_kill(threading.main_thread().ident, signal.SIGINT),
        lambda: os.kill(0, signal.SIGINT),
        lambda: os.killpg(os.getpgid(os.getpid()), signal.SIGINT),
        lambda: os.killpg(os.getpgrp(), signal.SIGINT),
    ],
)
def test_a_process_interrupts_only_itself(sim, interrupt):
    def main(process):
        threading.Timer(1, interrupt).start()
        time.sleep(1000)

    process = sim.process("worker", main, on=sim.clients[0], restart="never")
    sim.eventually("an exit", lambda: not process.is_running, within=2)


@simulation
def test_a_process_has_the_name_of_its_machine(sim):
    names = []
    sim.process(
        "worker", lambda _: names.extend([os.uname()[1], platform.node()]), on=sim.clients[0]
    )
    time.sleep(1)
    assert names == ["c1", "c1"]


@simulation
def test_a_program_does_not_get_the_arguments_of_pytest(sim):
    assert sys.argv[1:] == []


@pytest.fixture
def arguments(monkeypatch):
    monkeypatch.setattr(sys, "argv", ["app", "--port=80"])


@simulation
def test_a_fixture_can_set_the_arguments(sim, arguments):
    assert sys.argv[1:] == ["--port=80"]


@simulation
@pytest.mark.parametrize(
    "mistake, text",
    [
        ({"main": deregister}, "main must take one argument"),
        ({"args": "-v"}, "args must be a list"),
        ({"on": "c1"}, "on must be an agent"),
        ({"env": {"PORT": 80}}, "env must have only strings"),
    ],
)
def test_an_invalid_process_is_rejected(sim, mistake, text):
    with pytest.raises(TypeError, match=text):
        sim.process("worker", **{"main": print, "on": sim.clients[0], **mistake}, restart="always")


def test_a_function_that_is_killed_during_an_import_is_reported(tmp_path, monkeypatch):
    (tmp_path / "slow_settings.py").write_text("import time\ntime.sleep(5)\n")
    monkeypatch.syspath_prepend(tmp_path)

    def body(sim):
        sim.process("web", lambda _: __import__("slow_settings"), on=sim.servers[0])
        time.sleep(1)
        sim.faults.restart("web", graceful=False)

    with pytest.raises(SimulationFailed, match="slow_settings.py:2 was still being imported"):
        simulate(body)


@simulation
def test_uvicorn_serves_a_synchronous_endpoint(sim):
    sim.process("api", lambda _: with_uvicorn(), on=sim.clients[0])
    time.sleep(1)
    assert requests.get("http://localhost:8000").json() is True


@simulation
@pytest.mark.parametrize("module", ["asyncio", "uvloop"])
async def test_a_thread_can_run_another_loop(sim, module):
    start = time.monotonic()
    await asyncio.to_thread(pytest.importorskip(module).run, asyncio.sleep(100))
    assert round(time.monotonic() - start) == 100


@simulation
def test_the_condition_of_a_plain_test_can_run_a_loop(sim):
    start = time.monotonic()
    sim.eventually("true", lambda: asyncio.run(asyncio.sleep(3, True)), within=5)
    assert round(time.monotonic() - start) == 3


@simulation
def test_each_start_has_its_own_pid_and_environment(sim):
    starts = {}

    def main(process):
        os.environ["COLOR"] += "!"
        starts[os.getpid()] = [os.getenv(name) for name in ("COLOR", "SIZE", "CONSUL_HTTP_ADDR")]
        os.kill(os.getpid(), signal.SIGTERM)
        pytest.fail("survived")

    os.environ.update(COLOR="red", SIZE="1")
    sim.process("worker", main, on=sim.clients[0], env={"SIZE": "2"}, restart="always")
    time.sleep(1.5)
    assert list(starts.values()) == [["red!", "2", "127.0.0.1:8500"]] * 2
    assert (os.environ["COLOR"], os.environ["SIZE"]) == ("red", "1")
    assert os.getpid() not in starts
    assert "CONSUL_HTTP_ADDR" not in os.environ  # python-consul would ignore its arguments.


@pytest.mark.consul_simulation(seeds=range(3))
def test_random_faults_block_a_plain_test(sim):
    def poll(process):
        while True:
            requests.get("http://localhost:8500/v1/kv/k", timeout=5)
            time.sleep(3)

    start = time.monotonic()
    sim.process("poller", poll, on=sim.clients[0], restart="on_failure")
    sim.random_faults(seconds=60)
    assert round(time.monotonic() - start) == 60


@pytest.mark.consul_simulation(allow_inconclusive=True)
@pytest.mark.parametrize("selector", ["followers", "servers"])
def test_helpers_wait_for_a_leader(sim, selector):
    sim.faults.crash(selector, lifetime=20)
    sim.kv["k"] = "v"
    assert sim.committed.pair("k").value == b"v"

    sim.faults.crash("servers")
    with pytest.raises(FakeConsulError, match="None was elected within"):
        sim.kv.get("k")
