# SPDX-License-Identifier: MIT
"""Socket options and errors on the simulated network."""

import asyncio
import errno
import http.server
import select
import socket
import sys
import threading
import time

import aiohttp
import httpx
import pytest

from fake_consul import simulate

simulation = pytest.mark.consul_simulation(clients=2, allow_inconclusive=True)


def enable_keep_alive(sock):
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 30)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 15)


@pytest.mark.skipif(sys.platform != "linux", reason="uses Linux's socket options")
@pytest.mark.parametrize(
    ("when", "code", "seconds"),
    [
        ("before connect", errno.ETIMEDOUT, 165),
        ("after connect", errno.ETIMEDOUT, 165),
        ("never", errno.ECONNRESET, 900),
    ],
)
@pytest.mark.consul_simulation(clients=2, allow_inconclusive=True, disabled_rules=["no timeout"])
async def test_keep_alive_ends_a_half_open_connection(sim, when, code, seconds):
    sim.faults.trigger("half_open", on="read")
    with socket.socket() as sock:
        if when == "before connect":
            enable_keep_alive(sock)
        sock.connect(("localhost", 8500))
        if when == "after connect":
            enable_keep_alive(sock)

        start = time.monotonic()
        sock.sendall(b"GET /v1/kv/a?index=999 HTTP/1.1\r\nHost: a\r\n\r\n")
        with pytest.raises(OSError, match=f"Errno {code}"):
            sock.recv(1)
        assert round(time.monotonic() - start) == seconds


@simulation
async def test_an_agent_moves_to_its_new_address(sim):
    agent = sim.clients[1]
    old = agent.host
    sim.faults.restart("c2", wipe_data=True, new_address=True)
    await asyncio.sleep(5)

    assert agent.host == socket.gethostbyname("c2") != old
    assert httpx.get(agent.url + "/v1/agent/self").json()["Member"]["Addr"] == agent.host
    with socket.socket() as sock:
        assert sock.connect_ex((old, 8500)) == errno.ETIMEDOUT


@pytest.mark.parametrize("variation", ["no_address", "host_name", "ipv6", "external_node"])
@pytest.mark.consul_simulation(clients=2, instances={"web": 3})
async def test_varied_instances_are_reachable_where_they_are_listed(sim, variation):
    sim.faults.untidy(variation)
    await asyncio.sleep(10)

    names = []
    async with aiohttp.ClientSession() as session:
        for entry in httpx.get("http://localhost:8500/v1/health/service/web?passing").json():
            host = entry["Service"]["Address"] or entry["Node"]["Address"]
            url = httpx.URL(scheme="http", host=host, port=entry["Service"]["Port"])
            names.append(httpx.get(url).json()["instance"])
            async with session.get(str(url)) as response:
                assert (await response.json())["instance"] == names[-1]

    assert sorted(names) == ["web-1", "web-2", "web-3"]


@pytest.mark.consul_simulation(clients=1)
async def test_a_registered_service_keeps_its_last_status_when_its_agent_restarts(sim):
    sim.register("my db")
    sim.register("my db", status="warning")
    sim.faults.restart("c1")
    await asyncio.sleep(20)

    (check,) = httpx.get("http://localhost:8500/v1/health/checks/my db").json()
    assert check["Status"] == "warning"


@pytest.mark.parametrize("poller", [name for name in ("poll", "epoll") if hasattr(select, name)])
@simulation
def test_a_socket_pair_connects_threads(sim, poller):
    first, second = socket.socketpair()
    threading.Timer(60, first.send, [b"a"]).start()
    poll = getattr(select, poller)()
    poll.register(second, select.POLLIN)
    assert poll.poll(1) == []
    assert poll.poll() == [(second.fileno(), select.POLLIN)]

    first.close()
    assert second.makefile().read() == "a"
    with pytest.raises(BrokenPipeError):
        second.send(b"b")


@simulation
def test_a_threaded_http_server_sends_a_file(sim):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            with open(__file__, "rb") as file:
                self.connection.sendfile(file)

    with http.server.ThreadingHTTPServer(("", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        assert "class Handler" in httpx.get(f"http://localhost:{server.server_port}").text
        server.shutdown()


@simulation
async def test_datagrams_reach_another_process(sim):
    class Echo(asyncio.DatagramProtocol):
        def connection_made(self, transport):
            self.datagram_received = transport.sendto

    async def main(process):
        await asyncio.get_running_loop().create_datagram_endpoint(Echo, ("0.0.0.0", 9000))
        await asyncio.Future()

    sim.process("echo", main, on=sim.agents["c2"])
    await asyncio.sleep(1)
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.connect(("c2", 9000))
        sock.send(b"abc")
        assert sock.recvfrom(2) == (b"ab", (sim.agents["c2"].host, 9000))

        sim.faults.crash("echo")
        sock.send(b"abc")
        with pytest.raises(ConnectionRefusedError):
            sock.recv(2)


def test_a_socket_that_is_only_bound_does_not_change_the_trace():
    def body(sim):
        with socket.create_server(("", 0)):
            socket.gethostbyname("consul.service.consul")

    def after_a_probe(sim):
        with socket.socket() as sock:
            sock.bind(("localhost", 0))
        body(sim)

    assert simulate(body).traces == simulate(after_a_probe).traces
