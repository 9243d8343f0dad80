# SPDX-License-Identifier: MIT
"""What a condition may return, and where it runs."""

import asyncio
import os
import sqlite3
import threading
import time
from functools import partial

import pytest

from fake_consul import SimulationFailed, simulate

run = partial(simulate, servers=1, allow_inconclusive=True)
simulation = pytest.mark.consul_simulation(servers=1, allow_inconclusive=True)


class Lease:
    def __init__(self):
        self.end = time.monotonic() + 5

    def check_valid(self):
        assert time.monotonic() < self.end, "expired"
        return True

    def check_expired(self):
        assert time.monotonic() >= self.end, "still valid"
        return True

    async def check_expired_async(self):
        return self.check_expired()

    def forget_return(self):
        self.end.is_integer()


@pytest.mark.parametrize(
    "method, condition",
    [
        ("always", lambda: [False, False]),
        ("always", lambda: (lease.end < 0 for lease in [Lease()])),
        ("sometimes", lambda: Lease().check_expired),
        ("eventually", lambda: asyncio.sleep(0, [False])),
    ],
)
def test_a_result_that_is_always_true_is_an_error(method, condition):
    async def body(sim):
        if method == "eventually":
            await sim.eventually("x", condition, within=1)
        else:
            getattr(sim, method)("x", condition)

    with pytest.raises(SimulationFailed, match=r"\(test_conditions.py:\d+\).*is always true"):
        run(body)


@pytest.mark.parametrize(
    "condition, ending", [(list, r"\)\n"), (Lease().forget_return, ": the condition returned None")]
)
def test_an_empty_result_violates_an_invariant(condition, ending):
    with pytest.raises(SimulationFailed, match=f'"x" was violated .*{ending}'):
        run(lambda sim: sim.always("x", condition))


@simulation
async def test_eventually_waits_for_a_list_or_an_object(sim):
    asyncio.get_running_loop().call_later(5, sim.register, "web")
    await sim.eventually("an instance", lambda: sim.committed.instances("web"), within="10s")
    sim.kv["color"] = "blue"
    await sim.eventually("a key", lambda: sim.committed.pair("color"), within=1)
    assert len(sim.committed.instances("web")) == 1


def test_an_invariant_holds_until_its_assertion_fails():
    async def body(sim):
        sim.always("valid", Lease().check_valid)
        await asyncio.sleep(10)

    with pytest.raises(SimulationFailed, match=r'after 5\..*"valid" was violated .*: expired'):
        run(body)


@pytest.mark.parametrize("check", ["check_expired", "check_expired_async"])
def test_eventually_waits_until_the_assertions_pass(check):
    async def body(sim):
        sim.sometimes("expired", Lease().check_expired)
        await sim.eventually("first", getattr(Lease(), check), within=6)
        await sim.eventually("second", getattr(Lease(), check), within=4)

    with pytest.raises(SimulationFailed, match='"second" was still false .*: still valid'):
        run(body)


def condition_for_this_thread(sim):
    """Returns a condition that is true after three seconds, while a process keeps running."""
    database, pid, end = sqlite3.connect(":memory:"), os.getpid(), time.time() + 3

    def is_test():
        return database.execute("select ?", [os.getpid()]).fetchone() == (pid,)

    sim.process("worker", lambda _: [time.sleep(0.5) for _ in range(20)], on=sim.servers[0])
    sim.always("the test", is_test)
    return lambda: is_test() and time.time() > end


@simulation
def test_conditions_run_as_a_plain_test(sim):
    sim.eventually("later", condition_for_this_thread(sim), within=5)


@simulation
async def test_conditions_run_as_an_async_test_even_while_a_task_blocks_with_their_lock(sim):
    lock, condition = threading.Lock(), condition_for_this_thread(sim)

    async def block():
        with lock:
            time.sleep(10)

    def locked_condition():
        with lock:
            return condition()

    sim.spawn(block())
    await sim.eventually("later", locked_condition, within=5)


@pytest.mark.consul_simulation(allow_inconclusive=True)
async def test_eventually_waits_for_a_missing_key(sim):
    state = {}
    asyncio.get_running_loop().call_later(5, state.update, {"color": "blue"})
    await sim.eventually("the color", lambda: state["color"] == "blue", within=10)
    assert state == {"color": "blue"}
