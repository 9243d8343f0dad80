# SPDX-License-Identifier: MIT
"""Lookups in Consul's DNS, and declared host names."""

import asyncio
import socket
import subprocess
import sys
import time

import aiohttp
import dns.asyncresolver
import dns.resolver
import httpx
import pytest
import requests

from fake_consul import FakeConsulError, SimulationFailed, simulate

WEB = "web.service.consul"
CLUSTER = dict(clients=2, hcl='simulation { instances "web" { count = 5  port = 8080 } }')
MODULE_RESOLVER = dns.resolver.Resolver()

simulation = pytest.mark.consul_simulation(**CLUSTER)


def failure(name=WEB):
    start = time.monotonic()
    with pytest.raises(socket.gaierror) as caught:
        socket.getaddrinfo(name, 80)
    return caught.value.errno, round(time.monotonic() - start)


@simulation
def test_getaddrinfo_has_the_errors_and_timeouts_of_glibc(sim):
    assert len(socket.gethostbyname_ex(WEB.upper() + ".")[2]) == 3
    assert failure("db.service.consul") == (socket.EAI_NONAME, 0)

    for answers, expected in {
        "servfail": (socket.EAI_AGAIN, 0),
        "silence": (socket.EAI_AGAIN, 10),
        "nxdomain": (socket.EAI_NONAME, 0),
        "empty": (socket.EAI_NODATA, 0),
    }.items():
        with sim.faults.dns("c1", answers):
            assert failure() == expected

    with sim.faults.dns("c1", "truncated"):
        assert len(socket.gethostbyname_ex(WEB)[2]) == 5
    with sim.faults.pause("c1"):
        assert failure() == (socket.EAI_AGAIN, 10)
    with sim.faults.crash("c1"):
        assert failure() == (socket.EAI_AGAIN, 0)


@pytest.mark.consul_simulation(
    instances={"web": 5}, hcl='alt_domain = "corp"  dns_config { enable_truncate = true }'
)
async def test_truncated_answers_are_repeated_over_tcp(sim):
    assert len(socket.gethostbyname_ex("web.service.corp")[2]) == 5
    assert len(dns.resolver.resolve(WEB)) == len(MODULE_RESOLVER.resolve(WEB)) == 5
    assert len(await dns.asyncresolver.resolve(WEB, "SRV")) == 5


@pytest.mark.parametrize("variation", ["no_address", "host_name", "ipv6", "external_node"])
@simulation
async def test_clients_reach_varied_instances_by_name(sim, variation):
    sim.faults.untidy(variation)
    await asyncio.sleep(10)

    url = f"http://{WEB}:8080"
    assert requests.get(url).ok
    assert requests.get(f"http://{socket.gethostbyname(WEB)}:8080").ok
    async with httpx.AsyncClient() as client, aiohttp.ClientSession() as session:
        assert (await client.get(url)).is_success
        assert (await session.get(url)).ok
    for record in dns.resolver.resolve(WEB, "SRV", tcp=True):
        assert httpx.get(f"http://{record.target}:{record.port}").is_success


@simulation
async def test_a_lookup_does_not_block_the_loop(sim):
    sim.faults.dns("c1", "silence")
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(asyncio.get_running_loop().getaddrinfo(WEB, 80), 1)
    await asyncio.sleep(100)


@simulation
def test_a_process_asks_its_own_agent_and_others_over_its_links(sim):
    done = []

    def main(process):
        other = dns.resolver.Resolver(configure=False)
        host, _, port = sim.agents["c1"].dns.partition(":")
        other.nameservers, other.port = [host], int(port)
        assert other.resolve(WEB)

        sim.faults.partition("c1")
        with pytest.raises(dns.resolver.LifetimeTimeout):
            other.resolve(WEB)
        done.append(socket.gethostbyname(WEB))

    sim.process("worker", main, on=sim.agents["c2"])
    time.sleep(10)
    assert done


def test_the_default_faults_break_lookups():
    async def body(sim):
        def main(process):
            while socket.gethostbyname(WEB):
                time.sleep(2)

        sim.process("worker", main, on=sim.clients[0])
        await sim.random_faults(seconds=120)

    with pytest.raises(SimulationFailed, match=rf"worker +DNS {WEB}\?type=A -> (?!NOERROR)"):
        simulate(body, seeds=range(20), **CLUSTER)


def test_dnspython_can_be_imported_in_a_run():
    script = """if True:
        import fake_consul
        def body(sim):
            import dns.resolver
            assert dns.resolver.resolve("consul.service.consul").nameserver == "127.0.0.1"
        fake_consul.simulate(body)
    """
    subprocess.run([sys.executable, "-c", script], check=True)


@pytest.mark.consul_simulation(clients=2, hosts={"consul": "localhost", "Orders": "c2"})
async def test_declared_hosts_work_for_clients_and_health_checks(sim):
    async def main(process):
        assert requests.get("http://consul:8500/v1/agent/self").json()["Member"]["Name"] == "c2"
        server = await asyncio.start_server(lambda _, writer: writer.close(), "orders", 9000)
        await server.serve_forever()

    sim.process("server", main, on=sim.agents["c2"])
    check = {"Name": "up", "TCP": "orders:9000", "Interval": "1s"}
    requests.put("http://consul:8500/v1/agent/check/register", json=check)
    await asyncio.sleep(3)

    assert requests.get("http://consul:8500/v1/agent/checks").json()["up"]["Status"] == "passing"
    assert dns.resolver.resolve("orders")[0].address == sim.agents["c2"].host
    assert socket.getfqdn("orders") == socket.getnameinfo((sim.agents["c2"].host, 1), 0)[0] == "c2"


def test_hosts_must_be_a_dictionary():
    with pytest.raises(TypeError, match="hosts must be a dictionary"):
        simulate(lambda sim: None, hosts=["consul"])


def test_a_host_needs_a_known_target():
    with pytest.raises(FakeConsulError, match="hosts.'orders'. is invalid.*c9"):
        simulate(lambda sim: None, hosts={"orders": "c9"})
