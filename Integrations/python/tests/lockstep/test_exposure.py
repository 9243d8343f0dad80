# SPDX-License-Identifier: MIT
"""A simulation test passes only if its code and its invariants were active during the faults."""

import asyncio
from contextlib import nullcontext, suppress

import httpx
import pytest

from fake_consul import InconclusiveError, simulate


async def poll(count):
    async with httpx.AsyncClient(verify=False) as client:
        for _ in range(count):
            with suppress(httpx.HTTPError):
                await client.put("http://localhost:8500/v1/kv/a")
            await asyncio.sleep(2)


@pytest.mark.parametrize(
    "order, complaint",
    [
        ("spawn always faults", None),
        ("always faults spawn", "no fault affected any"),
        ("await always faults", "no fault affected any"),
        ("spawn faults always", "declare it before the faults"),
        ("spawn faults always crash", "declare it before the faults"),
    ],
)
def test_the_order_of_the_steps_matters(order, complaint):
    async def body(sim):
        for step in order.split():
            if step == "spawn":
                sim.spawn(poll(100))
            elif step == "await":
                await poll(2)
            elif step == "crash":
                sim.faults.crash("c1", lifetime=10)
            elif step == "always":
                sim.always("true", lambda: True)
            else:
                await sim.random_faults(seconds=60)
        await asyncio.sleep(40)

    with pytest.raises(InconclusiveError, match=complaint) if complaint else nullcontext():
        simulate(body, servers=3, clients=1, seeds=range(3))


def test_one_success_does_not_make_up_for_denied_work():
    async def body(sim):
        async with httpx.AsyncClient(verify=False) as client:
            await client.get("http://localhost:8500/v1/status/leader")
        await poll(10)
        await sim.random_faults(seconds=10)

    with pytest.raises(InconclusiveError, match="only 1 succeeded: PUT /v1/kv/a got 403"):
        simulate(body, seeds=[1], hcl='acl { enabled = true  default_policy = "deny" }')
