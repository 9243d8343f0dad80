# SPDX-License-Identifier: MIT
"""Tests of asyncio code must not pass because a wait has stopped it, or has not waited."""

import asyncio
import time

import consul.aio
import pytest

from fake_consul import FakeConsulError, InconclusiveError, exam


async def write_forever(client, errors):
    """The code under test. It must back off after an error."""
    while True:
        try:
            await client.kv.put("heartbeat", "alive")
        except consul.ConsulException as error:
            errors.append(error)
        await asyncio.sleep(0.5)


@pytest.mark.asyncio
async def test_the_writer_backs_off(consul_agent):
    client, errors = consul.aio.Consul(), []
    writer = asyncio.create_task(write_forever(client, errors))

    with consul_agent.faults.fail("wrapped-error"):
        await consul_agent.wait_until_async(lambda: len(errors) >= 3)

    writer.cancel()
    await client.close()
    consul_agent.journal.verify(at_most_per_second=2, path="/v1/kv/heartbeat")


async def never():
    return False


@pytest.mark.asyncio
async def test_blocking_waits_raise_on_a_running_loop(consul_agent):
    with pytest.raises(FakeConsulError, match="await wait_for_leader_async"):
        consul_agent.wait_for_leader()
    with pytest.raises(FakeConsulError, match="await wait_until_async"):
        consul_agent.wait_until(lambda: True)
    with pytest.raises(FakeConsulError, match="await clock.sleep_async"):
        consul_agent.clock.sleep("1ms")
    with pytest.raises(FakeConsulError, match="await clock.advance_async"):
        consul_agent.clock.advance("1ms")
    with pytest.raises(FakeConsulError, match="await clock.advance_to_next_event_async"):
        consul_agent.clock.advance_to_next_event()
    with pytest.raises(FakeConsulError, match="await exam_async"):
        exam(["true"])


@pytest.mark.asyncio
@pytest.mark.fake_consul(allow_inconclusive=True, hcl="performance { raft_multiplier = 10 }")
async def test_a_call_raises_instead_of_blocking_the_loop_for_an_election(consul_cluster):
    sim = consul_cluster
    sim.kv["color"] = "blue"
    sim.faults.crash("leader")
    with pytest.raises(FakeConsulError, match="await kv.put_async"):
        sim.kv["color"] = "red"
    with pytest.raises(FakeConsulError, match="await kv.get_async"):
        sim.kv["color"]

    write = asyncio.create_task(sim.kv.put_async("color", "green"))
    sim.clock.resume(rate=20)
    await write
    assert await sim.kv.get_async("color") == b"green"


@pytest.mark.asyncio
async def test_each_change_has_an_async_form(consul_agent):
    sim = consul_agent
    await sim.set_health_async(await sim.register_async("web"), "warning")
    assert sim.committed.instances("web")[0].status == "warning"
    await sim.deregister_async("web")
    await sim.end_session_async(await sim.hold_lock_async("leader"))
    assert (sim.committed.instances("web"), sim.sessions()) == ([], [])

    await sim.kv.put_async("color", "blue")
    await sim.kv.delete_async("leader")
    assert await sim.kv.keys_async() == ["color"]
    await sim.kv.clear_async()
    assert await sim.kv.get_async("color", b"none") == b"none"

    async with await sim.faults.fail_async("acl-not-found", allow_inconclusive=True):
        assert len(sim.faults.active()) == 1
    assert sim.faults.active() == []


@pytest.mark.parametrize(
    "condition", [never, lambda: never(), lambda: never, lambda: (x for x in [])]
)
def test_a_condition_that_has_not_run_raises(consul_agent, condition):
    with pytest.raises(TypeError, match="is always true"):
        consul_agent.wait_until(condition)


@pytest.mark.asyncio
@pytest.mark.parametrize("condition", [never, lambda: False, lambda: asyncio.Event().wait()])
async def test_an_awaited_condition_times_out(consul_agent, condition):
    with pytest.raises(TimeoutError, match="not met within"):
        await consul_agent.wait_until_async(condition, timeout=0.05)


@pytest.mark.asyncio
@pytest.mark.fake_consul(paused=True, allow_inconclusive=True)
async def test_awaited_waits_let_other_tasks_run(consul_cluster):
    async def advance():
        await consul_cluster.clock.advance_async("5s")
        return waits.done()

    with consul_cluster.faults.crash("leader") as crash:
        waits = asyncio.gather(
            consul_cluster.wait_for_leader_async(), consul_cluster.clock.sleep_async("10s")
        )
        await consul_cluster.wait_until_async(advance)
    assert waits.result()[0] in {"s1", "s2", "s3"} - set(crash.agents)


@pytest.mark.asyncio
@pytest.mark.fake_consul(paused=True, allow_inconclusive=True)
async def test_the_end_of_a_crash_does_not_block_the_loop(consul_cluster):
    for _ in range(10):
        with consul_cluster.faults.crash("leader"):
            await consul_cluster.clock.advance_async("20s")
        await consul_cluster.clock.advance_async("20s")
    assert await consul_cluster.wait_for_leader_async() in {"s1", "s2", "s3"}


@pytest.mark.asyncio
async def test_a_fault_that_no_task_could_see_is_inconclusive(consul_agent):
    task = asyncio.create_task(never())
    with pytest.raises(InconclusiveError, match="no other asyncio task ran"):
        with consul_agent.faults.crash("leader"):
            time.sleep(0.01)
    await task


@pytest.mark.parametrize(
    "call", ["wait_until_async(lambda: False)", "clock.advance_async(1)", "register_async('web')"]
)
def test_a_wait_without_await_fails_the_test(pytester, call):
    pytester.makepyfile(f"def test(consul_agent): consul_agent.{call}")
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*was never awaited*"])
