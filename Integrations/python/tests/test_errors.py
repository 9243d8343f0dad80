# SPDX-License-Identifier: MIT
"""An error must never look like a missing key, an empty list or a successful write."""

import http.server
import json
import os
import signal
import threading
from urllib.request import Request, urlopen

import pytest

import fake_consul
from fake_consul import FakeConsulError, actions

DENY = 'acl { enabled = true, default_policy = "deny", tokens { initial_management = "root" } }'

KV_CALLS = {
    "get": lambda consul: consul.kv.get("color"),
    "contains": lambda consul: "color" in consul.kv,
    "list": lambda consul: list(consul.kv),
    "put": lambda consul: consul.kv.update(color="green"),
    "pop": lambda consul: consul.kv.pop("color", None),
    "clear": lambda consul: consul.kv.clear(),
}
AGENT_CALLS = {**KV_CALLS, "register": lambda consul: consul.register("web")}
ALL_CALLS = {
    **AGENT_CALLS,
    "leader": lambda consul: consul.leader,
    "agent": lambda consul: consul.agents["c9"],
    "agent or None": lambda consul: consul.agents.get("c9"),
    "instances": lambda consul: consul.instances,
    "journal": lambda consul: consul.journal.requests(),
    "verify": lambda consul: consul.journal.verify(exactly=0),
    "faults": lambda consul: consul.faults.active(),
    "wait": lambda consul: consul.wait_until(lambda: False),
}


def each(calls):
    return pytest.mark.parametrize("call", calls.values(), ids=list(calls))


def send(url, method="GET", body=None):
    data = None if body is None else json.dumps(body).encode()
    request = Request(url, data, {"X-Consul-Token": "root"}, method=method)
    return json.load(urlopen(request, timeout=30))


def kill(consul):
    os.killpg(consul._process._process.pid, signal.SIGKILL)
    consul._process._process.wait()


@pytest.mark.parametrize("seed", range(12))
def test_a_key_is_read_from_the_new_leader(seed):
    with fake_consul.start(servers=3, paused=True, seed=seed) as consul:
        consul.kv["color"] = "blue"
        consul.faults.crash("leader")
        with pytest.raises(FakeConsulError, match="no leader"):
            consul.kv.get("color")
        consul.clock.advance("60s")
        assert consul.kv.get("color") == b"blue"


@each(AGENT_CALLS)
@pytest.mark.fake_consul(options=["-hcl", DENY])
def test_a_call_without_a_token_raises(consul, call):
    consul.kv["color"] = "blue"
    del consul.environment["CONSUL_HTTP_TOKEN"]
    with pytest.raises(FakeConsulError, match="403 Permission denied|ACLs hide"):
        call(consul)


@pytest.mark.parametrize("anonymous", [False, True])
@pytest.mark.fake_consul(options=["-hcl", DENY])
def test_keys_are_listed_only_if_acls_hide_none(consul, anonymous):
    consul.kv.update(color="blue", secret="42")
    rules = {"Name": "reader", "Rules": 'key "color" { policy = "read" }'}
    policy = send(f"{consul.url}/v1/acl/policy", "PUT", rules)
    path = "/00000000-0000-0000-0000-000000000002" if anonymous else ""
    token = send(f"{consul.url}/v1/acl/token{path}", "PUT", {"Policies": [{"Name": "reader"}]})
    consul.environment["CONSUL_HTTP_TOKEN"] = "" if anonymous else token["SecretID"]
    with pytest.raises(FakeConsulError, match="ACLs hide"):
        list(consul.kv)

    rules["Rules"] = 'key_prefix "" { policy = "read" }'
    send(f"{consul.url}/v1/acl/policy/{policy['ID']}", "PUT", rules)
    assert list(consul.kv) == ["color", "secret"]


@each(KV_CALLS)
@pytest.mark.fake_consul(servers=3, paused=True)
def test_a_call_without_a_quorum_raises(consul, call):
    consul.kv["color"] = "blue"
    consul.faults.crash("followers")
    consul.clock.advance("30s")
    with pytest.raises(FakeConsulError, match="no leader"):
        call(consul)


@each(AGENT_CALLS)
@pytest.mark.parametrize("action", [actions.respond(500), actions.reset()], ids=["500", "reset"])
def test_a_failed_request_raises(consul, call, action):
    consul.wire.add(action)
    with pytest.raises(FakeConsulError):
        call(consul)


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
@pytest.mark.parametrize("status, body", [(404, "true"), (200, "false")])
def test_a_write_that_is_not_confirmed_raises(consul, method, status, body):
    consul.wire.add(actions.respond(status, body), method=method)
    with pytest.raises(FakeConsulError, match=f"{method} /v1/kv/color: {status} {body}"):
        consul.kv["color"] = "blue"
        del consul.kv["color"]


def test_clear_does_not_stop_at_a_key_that_has_disappeared(consul):
    consul.kv.update(a="1", b="2")
    with consul.wire.add(actions.respond(404), method="GET", path="/v1/kv/a"):
        consul.kv.clear()
    assert list(consul.kv) == []


@pytest.mark.fake_consul(servers=3, paused=True)
def test_a_request_that_waits_for_a_paused_clock_times_out(consul, monkeypatch):
    monkeypatch.setattr(fake_consul.simulation, "AGENT_TIMEOUT", 0.1)
    consul.faults.crash("followers")
    with pytest.raises(FakeConsulError, match="did not respond.*timed out.*The clock is paused"):
        consul.kv.get("color")


def test_wait_for_leader_returns_the_leader_that_it_found(consul, monkeypatch):
    leaders = iter([None, {"name": "s2"}])
    monkeypatch.setattr(consul, "_leader", lambda: next(leaders, None))
    assert consul.wait_for_leader() == "s2"


@pytest.mark.fake_consul(servers=3, paused=True)
def test_a_deposed_leader_is_ignored(consul, monkeypatch):
    state = consul.cluster()
    for agent, term in zip(state["agents"], [2, 3]):
        agent["leader"], agent["raft"]["term"] = True, term
    monkeypatch.setattr(consul, "cluster", lambda: state)
    assert consul.leader == "s2"


def services(consul, agent):
    return list(send(f"{consul.agents[agent].url}/v1/agent/services"))


@pytest.mark.parametrize("fault", ["crash", "pause"])
@pytest.mark.fake_consul(servers=1, clients=2)
def test_register_uses_a_running_agent(consul, fault):
    getattr(consul.faults, fault)("c1")
    consul.register("web")
    assert services(consul, "c2") == ["web"]


@pytest.mark.fake_consul(datacenters={"dc1": 1, "dc2": "1+1"})
def test_register_uses_the_first_datacenter(consul):
    consul.register("web")
    assert services(consul, "s1") == ["web"]
    consul.faults.crash("s1")
    with pytest.raises(FakeConsulError, match="No agent is running in dc1"):
        consul.register("db")


@pytest.mark.fake_consul(servers=1, clients=60)
def test_get_returns_none_only_for_an_unknown_agent(consul):
    assert consul.agents.get("c60").name == "c60"
    assert consul.agents.get("typo") is None


@each(ALL_CALLS)
@pytest.mark.parametrize("end", [kill, fake_consul.FakeConsul.stop], ids=["killed", "stopped"])
def test_a_call_after_the_process_has_exited_raises(call, end):
    consul = fake_consul.start()
    end(consul)
    with pytest.raises(FakeConsulError, match="Its process exited"):
        call(consul)
    consul.stop()


def test_a_stopped_simulation_does_not_use_the_next_owner_of_its_port():
    class Empty(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n[]")

    consul = fake_consul.start()
    consul.stop()
    host, port = consul.environment["CONSUL_SIM_ADDR"].split(":")
    with http.server.HTTPServer((host, int(port)), Empty) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            with pytest.raises(FakeConsulError, match="Its process exited"):
                consul.journal.requests()
        finally:
            server.shutdown()


def test_a_with_block_raises_if_the_process_has_died():
    with pytest.raises(FakeConsulError, match="exited with status -9"):
        with fake_consul.start() as consul:
            kill(consul)
