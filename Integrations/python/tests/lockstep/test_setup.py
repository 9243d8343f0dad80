# SPDX-License-Identifier: MIT
"""The methods of the fixtures for instances, locks and requests also work in virtual time."""

import asyncio

import httpx
import pytest

from fake_consul import FakeConsulError, actions


@pytest.mark.consul_simulation(clients=2, datacenter="eu", acl="deny", allow_inconclusive=True)
def test_instances_change_even_during_an_election(sim):
    sim.faults.crash("leader")
    sim.register("web", agent=sim.clients[1])
    sim.set_health("web", "warning")
    sim.eventually("a sync", lambda: sim.committed.instances("web"), within="5m")
    [found] = sim.committed_in("eu").instances("web")
    assert (found.node, found.status) == ("c2", "warning")

    sim.deregister("web")
    assert sim.committed.instances("web") == []
    with pytest.raises(FakeConsulError, match="web"):
        sim.deregister("web")


@pytest.mark.consul_simulation(allow_inconclusive=True)
async def test_a_rival_holds_a_lock_while_tasks_run(sim):
    sim.faults.crash("leader")
    timer = sim.spawn(asyncio.sleep(1))
    rival = await sim.hold_lock_async("leader")
    assert timer.done()
    assert [(each.id, each.keys) for each in sim.sessions()] == [(rival, ("leader",))]

    sim.end_session(rival)
    assert sim.sessions() == []


@pytest.mark.consul_simulation()
async def test_a_held_request_is_executed_after_a_rivals_write(sim):
    async with httpx.AsyncClient() as client:
        with sim.faults.wire(actions.hold(), method="PUT", count=1) as rule:
            write = sim.spawn(client.put("http://localhost:8500/v1/kv/color?cas=0"))
            await sim.eventually("a held request", rule.held, within=1)
            await sim.kv.put_async("color", "red")
        assert (await write).json() is False
