# SPDX-License-Identifier: MIT
"""Tests of asyncio code must not pass because a wait has stopped it, or has not waited."""

import asyncio

import consul.aio
import pytest

from fake_consul import FakeConsulError, InconclusiveError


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


@pytest.mark.parametrize(
    "condition", [never, lambda: never(), lambda: never, lambda: (x for x in [])]
)
def test_a_condition_that_has_not_run_raises(consul_agent, condition):
    with pytest.raises(TypeError, match="not a Boolean"):
        consul_agent.wait_until(condition)


@pytest.mark.asyncio
@pytest.mark.parametrize("condition", [never, lambda: False, lambda: asyncio.Event().wait()])
async def test_an_awaited_condition_times_out(consul_agent, condition):
    with pytest.raises(TimeoutError, match="not met within"):
        await consul_agent.wait_until_async(condition, timeout=0.05)


@pytest.mark.asyncio
@pytest.mark.fake_consul(paused=True, allow_inconclusive=True)
async def test_awaited_waits_let_other_tasks_run(consul_cluster):
    def advance():
        consul_cluster.clock.advance("5s")
        return waits.done()

    with consul_cluster.faults.crash("leader") as crash:
        waits = asyncio.gather(
            consul_cluster.wait_for_leader_async(), consul_cluster.clock.sleep_async("10s")
        )
        await consul_cluster.wait_until_async(advance)
    assert waits.result()[0] in {"s1", "s2", "s3"} - set(crash.agents)


@pytest.mark.asyncio
async def test_a_fault_that_no_task_could_see_is_inconclusive(consul_agent):
    task = asyncio.create_task(never())
    with pytest.raises(InconclusiveError, match="no other asyncio task ran"):
        with consul_agent.faults.crash("leader"):
            consul_agent.clock.advance("10s")
    await task


def test_a_wait_without_await_fails_the_test(pytester):
    pytester.makepyfile("def test(consul_agent): consul_agent.wait_until_async(lambda: False)")
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*was never awaited*"])
