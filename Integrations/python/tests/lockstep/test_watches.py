# SPDX-License-Identifier: MIT
"""The agents' watches call the test's servers in virtual time."""

import asyncio

import pytest

WATCH = """watches = [{
  type = "key"  key = "color"  handler_type = "http"
  http_handler_config { path = "http://127.0.0.1:7000/" }
}]"""


@pytest.mark.consul_simulation(servers=1, hcl=WATCH, seeds=[1], allow_inconclusive=True)
async def test_handler_reaches_a_server(sim):
    bodies = []

    async def receive(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        bodies.append(await reader.readline())
        writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")
        writer.close()

    await asyncio.start_server(receive, "127.0.0.1", 7000)
    await asyncio.sleep(1)
    sim.kv["color"] = "blue"
    await sim.eventually("a call", lambda: b"Ymx1ZQ==" in b"".join(bodies), within=5)
