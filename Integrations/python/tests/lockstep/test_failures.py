# SPDX-License-Identifier: MIT
"""Every way in which a simulation test doesn't pass."""

import _socket
import asyncio
import multiprocessing
import os
import re
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import aiohttp
import consul
import pytest
import requests

from fake_consul import FakeConsulError, InconclusiveError, SimulationFailed, actions, simulate
from fake_consul._virtual import scheduler


def report(body, **settings):
    with pytest.raises(SimulationFailed) as failure:
        simulate(body, **settings)
    return str(failure.value)


async def fail_soon():
    await asyncio.sleep(1)
    raise ValueError("planted")


async def await_after(seconds):
    task = asyncio.create_task(fail_soon())
    try:
        await asyncio.sleep(seconds)
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


def test_an_invariant_sees_a_state_that_lasts_no_time():
    async def body(sim):
        state = [True]
        sim.always("true", lambda: state[0])
        state[0] = False
        await asyncio.sleep(0)
        state[0] = True

    assert '"true" was violated (test_failures.py:' in report(body)


def test_an_invariant_sees_commits_while_all_tasks_sleep():
    async def body(sim):
        consul.Consul().session.create(ttl=10)
        sim.always("a session", lambda: bool(sim.committed.sessions()))
        await asyncio.sleep(100)

    assert "failed after 20." in report(body)


@pytest.mark.parametrize(
    "condition, text",
    [
        (fail_soon, "is always true"),
        (lambda: time.sleep(1), "must not sleep"),
        (lambda: 1 / 0, "Zero"),
    ],
)
def test_an_invariant_that_cannot_be_evaluated_fails(condition, text):
    async def body(sim):
        sim.always("broken", condition)

    assert text in report(body)


@pytest.mark.parametrize(
    "condition", [lambda: False, lambda: asyncio.sleep(1, False), lambda: asyncio.sleep(9, True)]
)
def test_eventually_fails_at_its_deadline(condition):
    async def body(sim):
        await sim.eventually("done", condition, within=5)

    assert 'after 5.000s: "done" was still false after 5s' in report(body)


def test_sometimes_needs_one_seed():
    async def body(sim):
        consul.Consul().kv.get("k")
        sim.sometimes("seed 2", lambda: sim.seed == 2)

    assert simulate(body, seeds=[1, 2, 3]).summary == "3 seeds, 3 requests, 0 faults"
    assert "was never true" in report(body, seeds=[1, 3])


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.parametrize(
    "step, text",
    [
        (lambda sim: sim.eventually("x", lambda: False, within=1), "await it"),
        (lambda sim: sim.random_faults(seconds=60), "await it"),
        (lambda sim: sim.faults.wire(actions.reset(), path="/v1/kv/other"), "no request"),
        (lambda sim: consul.Consul().agent.agent.http.get(str, "/v1/agent/metrics"), "telemetry"),
    ],
)
def test_a_check_that_was_not_made_is_inconclusive(step, text):
    async def body(sim):
        step(sim)
        consul.Consul().kv.get("k")

    with pytest.raises(InconclusiveError, match=text):
        simulate(body)


def test_faults_without_requests_are_inconclusive():
    async def body(sim):
        sim.kv["k"] = "v"
        await sim.random_faults(seconds=60)

    with pytest.raises(InconclusiveError, match="sent no request"):
        simulate(body, seeds=range(3))


@pytest.mark.parametrize(
    "start",
    [
        lambda sim: sim.spawn(fail_soon()),
        lambda sim: asyncio.create_task(fail_soon()),
        lambda sim: bool(asyncio.create_task(fail_soon())),
        lambda sim: sim.process("worker", lambda _: fail_soon(), on=sim.clients[0]),
        lambda sim: asyncio.get_running_loop().call_later(1, int, "planted"),
        lambda sim: asyncio.gather(fail_soon(), asyncio.sleep(100)),
        lambda sim: sim.spawn(await_after(1000)),
        lambda sim: asyncio.get_running_loop().run_in_executor(None, int, "planted"),
        lambda sim: ThreadPoolExecutor().submit(int, "planted"),
        lambda sim: asyncio.run_coroutine_threadsafe(fail_soon(), asyncio.get_running_loop()),
    ],
)
def test_an_exception_in_the_background_fails_the_run(start):
    async def body(sim):
        sim.kept = start(sim)
        await asyncio.sleep(5)

    assert "raised ValueError" in report(body)


@pytest.mark.consul_simulation(allow_inconclusive=True)
async def test_an_exception_that_is_handled_later_does_not_fail_the_run(sim):
    task = asyncio.create_task(fail_soon())
    await asyncio.sleep(5)
    with pytest.raises(ValueError):
        await task


async def kill_afterwards(sim):
    async def main(process):
        sim.kept = asyncio.create_task(fail_soon())

    sim.process("worker", main, on=sim.clients[0])
    await asyncio.sleep(5)
    sim.faults.crash("worker")


async def cancel_afterwards(sim):
    task = asyncio.create_task(fail_soon())
    await asyncio.sleep(5)
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


async def return_at_once(sim):
    async def fail():
        done.set()
        raise ValueError

    done = asyncio.Event()
    sim.spawn(fail())
    await done.wait()


async def wait_for_the_others(sim):
    sim.spawn(asyncio.gather(fail_soon(), asyncio.sleep(1000), return_exceptions=True))
    await asyncio.sleep(100)


@pytest.mark.parametrize(
    "body", [kill_afterwards, cancel_afterwards, return_at_once, wait_for_the_others]
)
def test_an_exception_cannot_be_hidden(body):
    assert "raised ValueError" in report(body)


def test_a_leaked_cancellation_fails_a_spawned_task():
    async def work():
        future = asyncio.Future()
        future.cancel()
        await future

    async def body(sim):
        sim.spawn(work())
        await asyncio.sleep(1)

    assert "raised CancelledError" in report(body)


@pytest.mark.consul_simulation(allow_inconclusive=True)
async def test_abandoned_and_pending_results_do_not_fail_the_run(sim):
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(asyncio.to_thread(lambda: time.sleep(2) or 1 / 0), 1)
    with pytest.raises(ValueError):
        await asyncio.to_thread(int, "handled")
    sim.spawn(asyncio.sleep(100)).cancel()
    sim.spawn(asyncio.gather(fail_soon(), asyncio.sleep(10), return_exceptions=True))
    await asyncio.sleep(5)


@pytest.mark.consul_simulation(allow_inconclusive=True)
@pytest.mark.parametrize("fault", ["crash", "pause"])
async def test_code_that_is_interrupted_before_it_awaits_is_not_blamed(sim, fault):
    sim.process("worker", lambda _: await_after(10), on=sim.clients[0])
    await asyncio.sleep(5)
    with getattr(sim.faults, fault)("worker"):
        await asyncio.sleep(100)
    await asyncio.sleep(2)


def test_a_fake_from_before_the_test_is_used(monkeypatch):
    async def body(sim):
        assert os.system("true") == 7

    monkeypatch.setattr(os, "system", lambda command: 7)
    simulate(body, allow_inconclusive=True)


def test_an_invariant_sees_the_clock_while_all_tasks_sleep():
    async def body(sim):
        start = time.time()
        sim.always("no gap", lambda: not 10 < time.time() - start < 12)
        await asyncio.sleep(100)

    assert "was violated" in report(body)


def test_a_retry_loop_without_a_delay_fails():
    async def body(sim):
        sim.faults.crash("c1")
        for _ in range(110):
            with socket.socket() as sock:
                sock.connect_ex(("localhost", 8500))

    assert "retried 100 times" in report(body)
    simulate(body, disabled_rules=["no back-off"], allow_inconclusive=True)


async def get(url):
    async with aiohttp.ClientSession() as session:
        await session.get(url)


@pytest.mark.parametrize(
    "leave, text",
    [
        (lambda: socket.create_connection(("localhost", 6379)), "connected to 127.0.0.1:6379"),
        (lambda: get("http://127.9.9.9"), "connected to 127.9.9.9:80"),
        (lambda: get("http://db.invalid"), "looked up the host 'db.invalid'"),
        (lambda: socket.socket(socket.AF_UNIX).connect("db.sock"), "used the real socket"),
        (lambda: _socket.socket().connect(("127.0.0.1", 9)), "a real socket for 127.0.0.1:9"),
        (lambda: os.fork(), "started a subprocess"),
        (lambda: requests.get("https://localhost:8500"), "used TLS"),
        (lambda: subprocess.run(["true"]), "started a subprocess"),
        (lambda: os.system("true"), "started a subprocess"),
        (lambda: asyncio.create_subprocess_exec("true"), "started a subprocess"),
        (lambda: os.execlp("true", "true"), "replaced itself with another program"),
        (lambda: multiprocessing.Event().wait(0.1), "Use those of threading"),
        (lambda: signal.sigwait([signal.SIGTERM]), "Use signal.signal"),
        (lambda: signal.alarm(1), "sends a signal"),
        (lambda: asyncio.BaseEventLoop().run_forever(), "ran an event loop"),
    ],
)
def test_leaving_the_simulation_is_reported_even_if_the_error_is_caught(leave, text):
    async def body(sim):
        try:
            await leave()
        except BaseException:
            pass

    message = report(body)
    assert message.startswith("Not supported (seed 1): the code at test_failures.py:")
    assert text in message
    assert "fake-consul exam" in message


def spin():
    while True:
        time.monotonic()


@pytest.mark.parametrize("stall", [spin, lambda: open(os.pipe()[0]).read()])
def test_code_that_never_waits_is_reported(monkeypatch, stall):
    async def body(sim):
        monkeypatch.setattr(scheduler, "STALL_TIMEOUT", 0.2)
        stall()

    assert "ran or blocked for 0.2 real seconds in seed 1" in report(body)


def test_a_busy_loop_fails(monkeypatch):
    async def body(sim):
        while True:
            await asyncio.sleep(0)

    monkeypatch.setattr(scheduler, "MAX_TURNS_PER_INSTANT", 1000)
    assert "no time can pass" in report(body)


def test_a_deadlock_lists_the_waiting_tasks():
    async def body(sim):
        await asyncio.Event().wait()

    assert "a task of the test waits at test_failures.py:" in report(body, time_limit=60)


@pytest.mark.consul_simulation(seeds=range(3))
@pytest.mark.parametrize("sleep", [asyncio.sleep, lambda seconds: time.sleep(seconds)])
async def test_a_task_that_ignores_the_end_does_not_hang(sim, sleep):
    async def main(process):
        while True:
            try:
                await sleep(1)
            except BaseException:
                pass

    sim.process("worker", main, on=sim.clients[0])
    assert consul.Consul().kv.put("k", "v")


def test_a_failure_that_depends_on_outside_state_says_how_often_it_repeats(tmp_path):
    async def body(sim):
        assert consul.Consul().kv.put("k", "v")
        count = len(os.listdir(tmp_path))
        (tmp_path / str(count)).touch()
        if count % 3 == 0:
            raise ValueError

    message = report(body)
    assert "took a different course" in message
    assert "3 of 10 reruns failed" in message
    assert "Reproduce it with: FAKE_CONSUL_SEED=1 " in message


def test_the_report_shows_notes_and_values():
    async def main(sim):
        sim.note("starts to watch")
        consul.Consul().kv.get("k", index=999)

    async def body(sim):
        sim.process("worker", lambda _: main(sim), on=sim.clients[0])
        await asyncio.sleep(5)
        sim.always("no leader", lambda: False, showing=lambda: ["a", "b"])

    message = report(body, clients=1)
    assert "was violated: ['a', 'b'] (" in message
    assert "worker  starts to watch" in message
    assert "\n!" not in message
    assert "different course" not in message


def test_the_timeline_has_the_order_that_the_code_saw():
    async def body(sim):
        async def read(key):
            await asyncio.to_thread(consul.Consul().kv.get, key)
            sim.note(f"got {key}")

        await asyncio.gather(*(read(f"key{number}") for number in range(10)))
        raise ValueError

    message = report(body)
    assert len(seen := re.findall(r"got (key.)", message)) == 10
    assert re.findall(r"kv/(key.)", message) == seen


def test_an_invalid_cluster_is_an_error():
    with pytest.raises(FakeConsulError, match="consul.version"):
        simulate(lambda sim: asyncio.sleep(0), consul_version="0.1")
