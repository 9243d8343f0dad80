# SPDX-License-Identifier: MIT
"""Application processes, their servers, and Consul's checks of these."""

import asyncio
import socket
import time

import consul
import consul.aio
import httpx
import pytest
from aiohttp import web

from fake_consul import InconclusiveError, actions, simulate

simulation = pytest.mark.consul_simulation(clients=2)


async def serve(handler=None, host="0.0.0.0"):
    async def respond(request):
        return web.Response(text=socket.gethostname())

    app = web.Application()
    app.router.add_get("/health", handler or respond)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, host, 8000).start()


def register(**check):
    check = {"Interval": "10s", "Timeout": "2s", **check}
    consul.Consul().agent.service.register("api", port=8000, check=check)


def check_output():
    return consul.Consul().agent.checks()["service:api"]["Output"]


def is_healthy(sim):
    return bool(sim.committed.instances("api", passing_only=True))


@simulation
async def test_a_process_freezes_dies_without_cleanup_and_restarts(sim):
    incarnations, writes, cleanups = [], [], []

    async def main(process):
        incarnations.append(process)
        client = consul.aio.Consul()
        try:
            while True:
                writes.append(await client.kv.put("k", "v"))
                await asyncio.sleep(1)
        finally:
            cleanups.append(process)

    process = sim.process("worker", main, on=sim.clients[1])
    await asyncio.sleep(2.5)
    assert [request.agent for request in sim.journal.requests()] == ["c2"] * 3

    for count, inject in [(3, sim.faults.pause), (4, sim.faults.crash)]:
        with inject("worker"):
            await asyncio.sleep(60)
            assert (len(writes), process.is_running) == (count, False)
        await asyncio.sleep(0.5)
        assert (len(writes), process.is_running) == (count + 1, True)

    assert [incarnation.is_running for incarnation in incarnations] == [False, True]
    assert cleanups == []


@simulation
async def test_a_blocked_process_does_not_block_the_others(sim):
    values = []

    async def watch(process):
        client = consul.Consul()
        values.append(client.kv.get("k", index=client.kv.get("k")[0])[1]["Value"])

    sim.kv["k"] = "old"
    sim.process("watcher", watch, on=sim.clients[0])
    await asyncio.sleep(5)
    sim.kv["k"] = "new"
    await sim.eventually("the new value", lambda: values == [b"new"], within=1)


@simulation
async def test_an_http_check_follows_the_process(sim):
    async def main(process):
        await serve()
        register(HTTP="http://localhost:8000/health")

    sim.process("worker", main, on=sim.clients[0])
    faults = {sim.faults.pause: "Client.Timeout exceeded", sim.faults.crash: "connection refused"}
    for inject, output in faults.items():
        await sim.eventually("passing", lambda: is_healthy(sim), within=13)
        assert check_output().startswith("HTTP GET http://localhost:8000/health: 200 OK")
        with inject("worker"):
            await sim.eventually("critical", lambda: not is_healthy(sim), within=13)
            assert output in check_output()


@simulation
async def test_a_tcp_check_passes_while_the_process_is_frozen(sim):
    sim.process("worker", lambda _: serve(), on=sim.clients[0])
    register(TCP=f"{sim.clients[0].host}:8000")
    await sim.eventually("passing", lambda: is_healthy(sim), within=11)
    sim.faults.pause("worker")
    await asyncio.sleep(60)
    assert is_healthy(sim)
    sim.faults.crash("worker")
    await sim.eventually("critical", lambda: not is_healthy(sim), within=11)


@simulation
@pytest.mark.parametrize("delay, passes", [(1.9, True), (2.1, False)])
async def test_a_slow_handler_fails_its_check(sim, delay, passes):
    async def handler(request):
        await asyncio.sleep(delay)
        return web.Response()

    await serve(handler, "127.0.0.1")
    register(HTTP="http://127.0.0.1:8000/health")
    await asyncio.sleep(30)
    assert is_healthy(sim) == passes


@simulation
async def test_a_server_on_localhost_is_not_reachable_at_its_machines_address(sim):
    sim.process("worker", lambda _: serve(host="127.0.0.1"), on=sim.clients[0])
    register(HTTP=f"http://{sim.clients[0].host}:8000/health")
    await sim.eventually("refused", lambda: "connection refused" in check_output(), within=11)


@pytest.mark.parametrize("check", [{"TCP": "localhost:9"}, {"GRPC": "localhost:9"}])
def test_a_check_of_something_outside_is_inconclusive(check):
    async def body(sim):
        register(**check)
        await asyncio.sleep(20)

    with pytest.raises(InconclusiveError, match="a health check"):
        simulate(body)


@simulation(allow_inconclusive=True)
async def test_a_partition_separates_processes(sim):
    results = []

    async def call(process):
        async with httpx.AsyncClient(timeout=1) as client:
            while True:
                await asyncio.sleep(1)
                try:
                    response = await client.get(f"http://{sim.clients[1].host}:8000/health")
                    results.append(response.status_code)
                except httpx.TimeoutException as error:
                    results.append(type(error))

    sim.process("caller", call, on=sim.clients[0])
    sim.process("server", lambda _: serve(), on=sim.clients[1])
    await asyncio.sleep(1.5)
    with sim.faults.partition("c2"):
        await asyncio.sleep(4)
    await asyncio.sleep(1)
    assert results == [200, httpx.ReadTimeout, httpx.ConnectTimeout, 200]


@simulation(instances={"web": 2})
async def test_calls_reach_service_instances(sim):
    url = sim.instances["web-1"].url
    async with httpx.AsyncClient() as client:
        assert (await client.get(url)).status_code == 200
        sim.faults.crash("web-1")
        await asyncio.sleep(1)
        with pytest.raises(httpx.ConnectError):
            await client.get(url)


@simulation
async def test_refused_connections_take_time_and_are_in_the_journal(sim):
    sim.faults.crash("c1")
    start = time.monotonic()
    for _ in range(100):
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("localhost", 8500)
    assert time.monotonic() - start >= 0.01
    sim.journal.verify(exactly=100)


@simulation
async def test_a_wire_rule_breaks_the_connection(sim):
    with sim.faults.wire(actions.reset(), executes_request=True), pytest.raises(httpx.ReadError):
        httpx.put("http://localhost:8500/v1/kv/k", content="v")
    assert sim.committed.pair("k").value == b"v"


@simulation
async def test_a_port_has_one_listener(sim):
    consul.Consul().kv.put("k", "v")
    await serve()
    with pytest.raises(OSError, match="in use"):
        await serve()
