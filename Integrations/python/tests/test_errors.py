# SPDX-License-Identifier: MIT
"""An error must never look like a missing key, an empty list or a successful write."""

import http.server
import json
import os
import signal
import threading
from types import SimpleNamespace
from urllib.request import urlopen

import pytest

import fake_consul
from fake_consul import KV, FakeConsulError, actions
from fake_consul._http import Response

KV_CALLS = {
    "get": lambda sim: sim.kv.get("color"),
    "contains": lambda sim: "color" in sim.kv,
    "list": lambda sim: list(sim.kv),
    "put": lambda sim: sim.kv.update(color="green"),
    "pop": lambda sim: sim.kv.pop("color", None),
    "clear": lambda sim: sim.kv.clear(),
}
ALL_CALLS = {
    **KV_CALLS,
    "register": lambda sim: sim.register("web"),
    "sessions": lambda sim: sim.sessions(),
    "leader": lambda sim: sim.leader,
    "agent": lambda sim: sim.agents["c9"],
    "agent or None": lambda sim: sim.agents.get("c9"),
    "instances": lambda sim: sim.instances,
    "journal": lambda sim: sim.journal.requests(),
    "verify": lambda sim: sim.journal.verify(exactly=0),
    "faults": lambda sim: sim.faults.active(),
    "wait": lambda sim: sim.wait_until(lambda: False),
}


def each(calls):
    return pytest.mark.parametrize("call", calls.values(), ids=list(calls))


def send(url):
    return json.load(urlopen(url, timeout=30))


def kill(sim):
    os.killpg(sim._process._process.pid, signal.SIGKILL)
    sim._process._process.wait()


def test_the_setup_is_visible_at_once_and_is_no_client():
    with fake_consul.start(servers=3, paused=True, seed=1) as sim:
        for number, agent in enumerate(sim.agents.values()):
            sim.kv["number"] = str(number)
            assert send(agent.url + "/v1/kv/number?stale&raw") == number
        assert len(sim.journal.requests()) == len(sim.agents)


@pytest.mark.parametrize("seed", range(12))
def test_a_key_is_read_from_the_new_leader(seed):
    with fake_consul.start(servers=3, paused=True, seed=seed, allow_inconclusive=True) as sim:
        sim.kv["color"] = "blue"
        sim.faults.crash("leader")
        with pytest.raises(FakeConsulError, match="no leader"):
            sim.kv.get("color")
        sim.clock.advance("60s")
        assert sim.kv.get("color") == b"blue"


@pytest.mark.fake_consul(hcl='acl { enabled = true, default_policy = "deny" }')
def test_acls_hide_no_key(consul_agent):
    consul_agent.kv.update(color="blue", secret="42")
    assert consul_agent.kv == {"color": b"blue", "secret": b"42"}


@each(KV_CALLS)
@pytest.mark.fake_consul(servers=3, paused=True, allow_inconclusive=True)
def test_a_call_without_a_quorum_raises(consul_agent, call):
    consul_agent.kv["color"] = "blue"
    consul_agent.faults.crash("followers")
    consul_agent.clock.advance("30s")
    with pytest.raises(FakeConsulError, match="no leader"):
        call(consul_agent)


@each(KV_CALLS)
def test_a_failed_request_raises(call):
    sim = SimpleNamespace(kv=KV(lambda *_: Response(500, b"EOF")))
    with pytest.raises(FakeConsulError, match="500 EOF"):
        call(sim)


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
@pytest.mark.parametrize("status, body", [(404, "true"), (200, "false")])
def test_a_write_that_is_not_confirmed_raises(method, status, body):
    def respond(sent, *_):
        return Response(status, body.encode()) if sent == method else Response(200, b"true")

    kv = KV(respond)
    with pytest.raises(FakeConsulError, match=f"{method} /v1/kv/color: {status} {body}"):
        kv["color"] = "blue"
        del kv["color"]


def test_clear_does_not_stop_at_a_key_that_has_disappeared(consul_agent):
    consul_agent.kv.update(a="1", b="2")
    with consul_agent.faults.wire(
        actions.respond(404), method="GET", path="/v1/kv/a", allow_inconclusive=True
    ):
        consul_agent.kv.clear()
    assert list(consul_agent.kv) == []


@pytest.mark.fake_consul(servers=3, paused=True, allow_inconclusive=True)
def test_a_request_does_not_wait_for_a_paused_clock(consul_agent):
    consul_agent.faults.crash("followers")
    with pytest.raises(FakeConsulError, match="leader"):
        consul_agent.kv.get("color")


def test_wait_for_leader_returns_the_leader_that_it_found(consul_agent, monkeypatch):
    replaying = {"name": "s1", "raft": {"commit_index": 9, "applied_index": 3}}
    ready = {"name": "s2", "raft": {"commit_index": 9, "applied_index": 9}}
    leaders = iter([None, replaying, ready])
    monkeypatch.setattr(consul_agent, "_leader", lambda: next(leaders, None))
    assert consul_agent.wait_for_leader() == "s2"


@pytest.mark.fake_consul(servers=3, paused=True)
def test_a_deposed_leader_is_ignored(consul_agent, monkeypatch):
    state = consul_agent.cluster()
    for agent, term in zip(state["agents"], [2, 3]):
        agent["leader"], agent["raft"]["term"] = True, term
    monkeypatch.setattr(consul_agent, "cluster", lambda: state)
    assert consul_agent.leader == "s2"


def services(sim, agent):
    return list(send(f"{sim.agents[agent].url}/v1/agent/services"))


@pytest.mark.parametrize("fault", ["crash", "pause"])
@pytest.mark.fake_consul(servers=1, clients=2)
def test_register_uses_a_running_agent(consul_agent, fault):
    getattr(consul_agent.faults, fault)("c1")
    consul_agent.register("web")
    assert services(consul_agent, "c2") == ["web"]


@pytest.mark.fake_consul(datacenters={"dc1": 1, "dc2": "1+1"})
def test_register_uses_the_first_datacenter(consul_agent):
    consul_agent.register("web")
    assert services(consul_agent, "s1") == ["web"]
    consul_agent.faults.crash("s1")
    with pytest.raises(FakeConsulError, match="s1 is not running"):
        consul_agent.register("db")


@pytest.mark.fake_consul(servers=1, clients=60)
def test_get_returns_none_only_for_an_unknown_agent(consul_agent):
    assert consul_agent.agents.get("c60").name == "c60"
    assert consul_agent.agents.get("typo") is None


@each(ALL_CALLS)
@pytest.mark.parametrize("end", [kill, fake_consul.FakeConsul.stop], ids=["killed", "stopped"])
def test_a_call_after_the_process_has_exited_raises(call, end):
    sim = fake_consul.start()
    end(sim)
    with pytest.raises(FakeConsulError, match="Its process exited"):
        call(sim)
    sim.stop()


def test_a_stopped_simulation_does_not_use_the_next_owner_of_its_port():
    class Empty(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n[]")

    sim = fake_consul.start()
    sim.stop()
    host, port = sim.environment["CONSUL_SIM_ADDR"].split(":")
    with http.server.HTTPServer((host, int(port)), Empty) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            with pytest.raises(FakeConsulError, match="Its process exited"):
                sim.journal.requests()
        finally:
            server.shutdown()


def test_a_with_block_raises_if_the_process_has_died():
    with pytest.raises(FakeConsulError, match="exited with status -9"):
        with fake_consul.start() as sim:
            kill(sim)
