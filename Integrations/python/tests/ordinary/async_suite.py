# SPDX-License-Identifier: MIT
"""Tests of asyncio code as users write them. test_ordinary.py checks their verdicts."""

import asyncio

import async_clients as clients
import pytest

from fake_consul import actions

# py-consul passes a deprecated argument to aiohttp.
pytestmark = [pytest.mark.asyncio, pytest.mark.filterwarnings("ignore::DeprecationWarning:consul")]


async def test_sick_service(consul_agent, is_broken):
    async with clients.serve_while_sick(is_broken):
        await consul_agent.clock.advance_async("35s")
        assert [each.status for each in consul_agent.committed.instances("api")] == ["critical"]


async def test_removed_instance(consul_agent, is_broken, timeout):
    consul_agent.register("web", id="web-1", port=8001)
    consul_agent.register("web", id="web-2", port=8002)
    async with clients.Balancer(is_broken) as balancer:
        await consul_agent.wait_until_async(lambda: balancer.ports)
        consul_agent.deregister("web-1")
        await consul_agent.wait_until_async(lambda: balancer.ports == {8002}, timeout)


async def test_failing_instance(consul_cluster, is_broken, timeout):
    consul_cluster.register("web", id="web-1", port=8001)
    consul_cluster.register("web", id="web-2", port=8002)
    async with clients.Balancer(is_broken) as balancer:
        await consul_cluster.wait_until_async(lambda: len(balancer.ports) == 2)
        consul_cluster.set_health("web-2", "critical")
        await consul_cluster.wait_until_async(lambda: balancer.ports == {8001}, timeout)


@pytest.mark.fake_consul(datacenters={"dc1": 1, "dc2": 1})
async def test_failover(consul_agent, is_broken):
    consul_agent.register("db", port=5001, status="critical")
    consul_agent.register("db", port=5002, datacenter="dc2")
    assert await clients.find_ports("db", is_broken) == [5002]


async def test_lock_is_taken(consul_agent, is_broken):
    consul_agent.hold_lock("jobs/report")
    assert not await clients.run_job(is_broken)


async def test_lost_session(consul_agent, is_broken, timeout):
    async with clients.Worker(is_broken) as worker:
        await consul_agent.wait_until_async(lambda: worker.is_leader)
        consul_agent.end_session(worker.session)
        await consul_agent.wait_until_async(lambda: not worker.is_leader, timeout)


async def test_shutdown(consul_agent, is_broken):
    async with clients.Worker(is_broken) as worker:
        await consul_agent.wait_until_async(lambda: worker.is_leader)
    assert consul_agent.committed.sessions() == []


async def test_rival_write(consul_agent, is_broken):
    consul_agent.kv["count"] = "1"
    with consul_agent.faults.wire(actions.hold(), method="PUT", count=1) as rule:
        task = asyncio.create_task(clients.increment("count", is_broken))
        await consul_agent.wait_until_async(rule.held)
        consul_agent.kv["count"] = "10"
    await task
    assert consul_agent.kv["count"] == b"11"


async def test_lower_index(consul_agent, is_broken, timeout):
    for _ in range(20):
        consul_agent.kv["color"] = "blue"
        consul_agent.kv["color"] = "red"
    async with clients.Settings(is_broken) as settings:
        await consul_agent.wait_until_async(lambda: settings.color == b"red")
        await consul_agent.faults.fail_async("starts-empty")
        consul_agent.kv["color"] = "green"
        await consul_agent.wait_until_async(lambda: settings.color == b"green", timeout)


async def test_last_known_list(consul_agent, is_broken):
    consul_agent.register("web", port=8000)
    async with clients.Directory(is_broken) as directory:
        await consul_agent.wait_until_async(lambda: "web" in directory.names)
        with consul_agent.faults.fail("wrapped-error"):
            await consul_agent.wait_until_async(lambda: directory.errors)
            assert "web" in directory.names
