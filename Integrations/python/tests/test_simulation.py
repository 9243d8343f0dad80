# SPDX-License-Identifier: MIT
"""Faults, clock, journal and rules, each against a running simulation."""

import http.client
import inspect
import json
import subprocess
import sys
import threading
from collections import defaultdict
from datetime import timedelta
from functools import partial
from urllib.error import URLError
from urllib.request import urlopen

import pytest

import fake_consul
from fake_consul import FakeConsul, FakeConsulError, actions
from fake_consul.faults import Faults


def send(sim: FakeConsul, method: str, path: str) -> int:
    """Sends a request as a client, and returns the status."""
    connection = http.client.HTTPConnection(sim.address, timeout=30)
    connection.request(method, path)
    return connection.getresponse().status


@pytest.mark.fake_consul(allow_inconclusive=True)
def test_a_cluster_survives_leader_loss(consul_cluster):
    consul_cluster.kv["config/color"] = "blue"
    with consul_cluster.faults.crash("leader") as crash:
        assert consul_cluster.wait_for_leader() not in crash.agents
        assert consul_cluster.kv["config/color"] == b"blue"
    assert consul_cluster.faults.active() == []


@pytest.mark.fake_consul(servers=5, clients=0, seed=7)
def test_a_marker_configures_the_cluster(consul_cluster):
    assert list(consul_cluster.agents) == ["s1", "s2", "s3", "s4", "s5"]
    assert consul_cluster.seed == 7


@pytest.mark.fake_consul(servers=1, clients=60)
def test_agents_of_a_large_cluster_get_ports_on_first_access(consul_cluster):
    assert "c50" in consul_cluster.agents and "c60" not in consul_cluster.agents
    url = consul_cluster.agents["c60"].url
    assert json.load(urlopen(f"{url}/v1/agent/self", timeout=10))["Config"]["NodeName"] == "c60"
    assert consul_cluster.agents["c60"].url == url
    with pytest.raises(KeyError, match="unknown agent"):
        consul_cluster.agents["c61"]


@pytest.mark.fake_consul(instances={"web": 2, "db": 1})
def test_instances_respond_and_count_calls_after_a_crash(consul_cluster):
    first, second = (consul_cluster.instances[name] for name in ("web-1", "web-2"))
    assert (first.service, first.agent, first.process) == ("web", "c1", "running")
    assert json.load(urlopen(first.url, timeout=10))["instance"] == "web-1"
    with consul_cluster.faults.crash("web-2") as crash:
        assert crash.agents == ["web-2"]
        with pytest.raises(URLError):
            urlopen(second.url, timeout=10)
        consul_cluster.wait_until(lambda: consul_cluster.instances["web-2"].diagnostic)
        dead = consul_cluster.instances["web-2"]
        assert (dead.process, dead.calls) == ("dead", 1)
        assert dead.diagnostic.startswith("1 call after it died")

    assert consul_cluster.instances["web-1"].health == "passing"
    consul_cluster.faults.scale("web", 3)
    consul_cluster.wait_until(
        lambda: all(one.process == "running" for one in consul_cluster.instances.values())
    )
    assert list(consul_cluster.instances) == ["web-1", "web-2", "db-1", "web-3"]


@pytest.mark.fake_consul(servers=1, clients=1)
def test_a_graceful_restart_leaves_first_and_then_stays_down(consul_agent):
    def process():
        return next(
            agent["process"] for agent in consul_agent.cluster()["agents"] if agent["name"] == "c1"
        )

    consul_agent.clock.pause()
    consul_agent.faults.restart("c1", graceful=True, down="5s")
    consul_agent.clock.advance("3s")
    assert process() == "running"
    consul_agent.clock.advance("5s")
    assert process() == "dead"
    consul_agent.clock.advance("3s")
    assert process() == "running" and consul_agent.faults.active() == []


def test_a_deployment_gives_an_instance_a_new_address(consul_agent):
    consul_agent.faults.scale("web", 1)
    consul_agent.wait_until(lambda: consul_agent.instances["web-1"].process == "running")
    before = consul_agent.instances["web-1"]
    consul_agent.clock.pause()
    with consul_agent.faults.deploy("web", deregister=False, startup=1, tags=["v2"]):
        consul_agent.clock.advance("30s")
    after = consul_agent.instances["web-1"]
    assert after.process == "running" and after.address != before.address


@pytest.mark.fake_consul(servers=3, allow_inconclusive=True)
def test_the_last_server_is_recovered(consul_agent):
    consul_agent.faults.crash("s2,s3")
    consul_agent.faults.recover("s1")
    consul_agent.clock.advance("15s")
    consul_agent.kv["color"] = "blue"
    assert consul_agent.kv["color"] == b"blue"


@pytest.mark.fake_consul(servers=3, consul_version="1.16")
def test_an_upgrade_gives_one_server_another_release(consul_agent):
    consul_agent.kv["color"] = "blue"
    consul_agent.faults.upgrade("s2", to="1.22")
    consul_agent.wait_until(lambda: not consul_agent.faults.active())
    versions = {
        agent["name"]: agent["consul_version"] for agent in consul_agent.cluster()["agents"]
    }
    assert (versions["s1"], versions["s2"]) == ("1.16.4", "1.22.0")
    assert consul_agent.kv["color"] == b"blue"


LOCKED = 'acl { enabled = true, default_policy = "deny", tokens { initial_management = "root" } }'


@pytest.mark.fake_consul(hcl=LOCKED)
def test_options_reach_the_agent(consul_agent):
    consul_agent.kv["color"] = "blue"
    assert consul_agent.token == "root"
    assert send(consul_agent, "GET", "/v1/kv/color") == 403


@pytest.mark.fake_consul(acl="deny", paused=True)
def test_a_token_has_only_its_rules(consul_cluster):
    consul_cluster.kv.update(a="1", b="2")
    token = consul_cluster.token_for('key "a" { policy = "read" }')
    statuses = [send(consul_cluster, "GET", f"/v1/kv/{key}?stale&token={token}") for key in "ab"]
    assert statuses == [200, 403]


@pytest.mark.parametrize("color", ["blue", "green"])
def test_each_test_begins_without_data(consul_agent, color):
    assert dict(consul_agent.kv) == {}
    consul_agent.kv["a key/with spaces?"] = color
    assert dict(consul_agent.kv) == {"a key/with spaces?": color.encode()}
    del consul_agent.kv["a key/with spaces?"]
    with pytest.raises(KeyError):
        consul_agent.kv["a key/with spaces?"]
    consul_agent.kv["left over"] = color
    consul_agent.clock.pause()
    consul_agent.faults.wire(actions.html_page(), allow_inconclusive=True)


def test_the_clock_advances(consul_agent):
    consul_agent.register("web", port=8000, tags=["v1"])
    consul_agent.clock.pause()
    before = consul_agent.clock.now()
    assert consul_agent.clock.advance("1m30s") - before == timedelta(seconds=90)
    assert consul_agent.clock.advance(0.5) == consul_agent.clock.now()
    assert send(consul_agent, "GET", "/v1/health/service/web?passing") == 200


def sessions(sim: FakeConsul, *new: str) -> "list[str]":
    """Creates sessions, then returns the names of all."""
    connection = http.client.HTTPConnection(sim.address, timeout=30)
    for name in new:
        connection.request("PUT", "/v1/session/create", json.dumps({"Name": name, "TTL": "10s"}))
        assert connection.getresponse().read()
    connection.request("GET", "/v1/session/list")
    return sorted(session["Name"] for session in json.load(connection.getresponse()))


def test_an_advance_expires_only_the_sessions_of_dead_clients(consul_agent):
    consul_agent.clock.pause()
    assert sessions(consul_agent, "alice", "bob") == ["alice", "bob"]
    consul_agent.clock.advance("60s", heartbeats="all", dead=["bob"])
    assert sessions(consul_agent) == ["alice"]
    consul_agent.clock.advance("60s")
    assert sessions(consul_agent) == []


def test_a_client_can_sleep_in_virtual_time(consul_agent):
    consul_agent.clock.pause()
    sleeper = threading.Thread(target=consul_agent.clock.sleep, args=("10s",), daemon=True)
    sleeper.start()
    consul_agent.clock.advance("9s")
    assert sleeper.is_alive()
    consul_agent.wait_until(lambda: consul_agent.clock.advance("1s") and not sleeper.is_alive())


def test_a_timeout_mentions_the_paused_clock(consul_agent):
    consul_agent.clock.pause()
    with pytest.raises(TimeoutError, match="within 0.05s. The clock is paused."):
        consul_agent.wait_until(lambda: False, timeout=0.05)


def test_rules_break_what_clients_see(consul_agent):
    with consul_agent.faults.wire(
        actions.delay("1ms"), actions.respond(500, "boom"), path="/v1/kv/*", count=1
    ) as rule:
        assert send(consul_agent, "GET", "/v1/kv/color") == 500
        assert send(consul_agent, "GET", "/v1/kv/color") == 404
        assert rule.applied() == 1
    assert [request.rule for request in consul_agent.journal.requests()] == [rule.id, None]
    consul_agent.faults.wire(
        actions.hang(), lifetime="1h", includes_in_flight=True, allow_inconclusive=True
    ).undo()
    assert consul_agent.faults.active() == []


ACTIONS = [
    value
    for name, value in vars(actions).items()
    if getattr(value, "__annotations__", {}).get("return") == "Action" and name != "_action"
]


def arguments(function) -> "dict[str, str]":
    """A value for each named parameter."""
    parameters = inspect.signature(function).parameters.values()
    return {
        parameter.name: "1s"
        for parameter in parameters
        if parameter.kind is not parameter.VAR_POSITIONAL
    }


def test_faults_and_actions_are_those_that_the_simulation_describes(consul_agent):
    schemas = consul_agent._control.call("GET", "/openapi.json")["components"]["schemas"]

    described = defaultdict(set)
    for form in schemas["Fault"]["anyOf"]:
        described[form["properties"]["kind"]["enum"][0]] |= set(form["properties"])

    sent = defaultdict(set)

    class Listener:
        def call(self, method, _path, fault=None, **_):
            # After scaling, the helper asks whether the instances could listen.
            if method == "GET":
                return []

            sent[fault["kind"]] |= {name for name, value in fault.items() if value is not None}
            return {"id": "f1", "kind": fault["kind"], "agents": [], "summary": ""}

    for name, method in inspect.getmembers(Faults(Listener()), inspect.ismethod):
        is_blocking = not name.startswith("_") and not name.endswith("_async")
        if is_blocking and method.__annotations__["return"] == "Fault":
            method(**arguments(method))

    assert sent == described

    names, *forms = schemas["WireAction"]["anyOf"]
    described = defaultdict(set, {name: set() for name in names["enum"]})
    for form in forms:
        for name, settings in form["properties"].items():
            described[name] |= set(settings["properties"])

    sent = defaultdict(set)
    for make in ACTIONS:
        action = make(**arguments(make))
        sent[action.name] |= set(action.settings)

    assert sent == described


def test_every_action_is_accepted(consul_agent):
    examples = {
        actions.random_delay: ("1ms", "2ms"),
        actions.normal_delay: ("2ms", "1ms"),
        actions.delay: (1,),
        actions.drip: (10, 0.001),
        actions.respond: (500,),
        actions.drop_headers: ("X-Consul-Index",),
        actions.set_headers: ({"X-Consul-Index": "0"},),
        actions.wrong_length: (5,),
    }
    for make in ACTIONS:
        if make is not actions.refuse:
            consul_agent.faults.wire(
                make(*examples.get(make, ())), path="/v1/kv/*", allow_inconclusive=True
            ).undo()

    consul_agent.faults.wire(
        actions.refuse(), agent=next(iter(consul_agent.agents)), allow_inconclusive=True
    )


def test_named_failures(consul_agent):
    assert "403" in consul_agent.faults.failures()["acl-not-found"]
    with pytest.raises(FakeConsulError, match='unknown failure "bad-weather"'):
        consul_agent.faults.fail("bad-weather")
    with pytest.raises(FakeConsulError, match="<f. fail session-gone> does not act on single"):
        consul_agent.faults.fail("session-gone", allow_inconclusive=True).applied()


@pytest.mark.parametrize(
    "inject, summary",
    [
        (
            partial(Faults.gray, selector="leader", error="boom", allow_inconclusive=True),
            "gray leader (s1), error boom",
        ),
        (partial(Faults.fail, name="wrapped-error", allow_inconclusive=True), "fail wrapped-error"),
        (
            lambda faults, **rest: faults.wire(
                actions.html_page(500), allow_inconclusive=True, **rest
            ),
            "wire html page status 500",
        ),
    ],
    ids=["gray", "fail", "wire"],
)
@pytest.mark.fake_consul(clients=1, paused=True)
def test_overlapping_faults_are_listed_and_end_separately(consul_agent, inject, summary):
    faults = consul_agent.faults
    with inject(faults) as lasting:
        brief = inject(faults, lifetime="2s")
        inject(faults).undo()
        assert [fault.id for fault in faults.active()] == [lasting.id, brief.id]

        consul_agent.clock.advance("3s")
        assert [(fault.id, fault.summary) for fault in faults.active()] == [(lasting.id, summary)]
        brief.undo()
        assert send(consul_agent, "GET", "/v1/kv/color") == 500

    assert send(consul_agent, "GET", "/v1/kv/color") == 404


@pytest.mark.fake_consul(paused=True)
def test_trigger_fails_a_write_that_takes_effect(consul_agent):
    consul_agent.faults.trigger("fail_response", on="write")
    assert send(consul_agent, "PUT", "/v1/kv/color") == 500
    assert send(consul_agent, "GET", "/v1/kv/color") == 200


def test_random_faults_end_with_their_schedule(consul_agent):
    faults = consul_agent.faults
    assert send(consul_agent, "GET", "/v1/kv/color") == 404
    with faults.random_faults("rate-limit", seed=7, lifetime="10m") as schedule:
        assert schedule.summary == "random_faults seed 7"
        while len(faults.active()) == 1:
            consul_agent.clock.advance("1s")

        picked = faults.active()[1]
        assert (picked.id, picked.summary) == (f"{schedule.id}.1", "fail rate-limit")
        assert send(consul_agent, "GET", "/v1/kv/color") == 429

    assert faults.active() == []


def test_the_journal_verifies_client_requests(consul_agent):
    for _ in range(3):
        send(consul_agent, "GET", "/v1/kv/color?raw")

    consul_agent.journal.verify(exactly=3, path="/v1/kv/*", status=404)
    with pytest.raises(
        AssertionError, match=r"(?s)3 requests.*GET /v1/kv/color\?raw at .*: 404 in"
    ):
        consul_agent.journal.verify(at_most=1, path="/v1/kv/*")

    [last] = consul_agent.journal.requests(limit=1)
    assert (last.method, last.query, last.status) == ("GET", "raw", 404)
    consul_agent.journal.clear()
    assert consul_agent.journal.requests() == []


def test_a_rejected_request_has_a_reason(consul_cluster):
    with pytest.raises(FakeConsulError, match='no agent matches "s9"; the agents are s1'):
        consul_cluster.faults.crash("s9")


def test_a_failed_start_has_a_reason():
    with pytest.raises(FakeConsulError, match="did not start: .*no-such-option"):
        fake_consul.start(options=["-no-such-option"])


def test_a_start_times_out(monkeypatch, tmp_path):
    binary = tmp_path / "fake-consul"
    binary.write_text("#!/bin/sh\nexec sleep 60\n")
    binary.chmod(0o755)
    monkeypatch.setenv("FAKE_CONSUL_BINARY", str(binary))
    monkeypatch.setattr(fake_consul._process, "START_TIMEOUT", 0.1)
    with pytest.raises(FakeConsulError, match="no leader after 0.1s"):
        fake_consul.start()


def test_datacenters():
    with fake_consul.start(datacenters={"dc1": 1, "dc2": "1+1"}, paused=True) as sim:
        assert [agent.datacenter for agent in sim.agents.values()] == ["dc1", "dc2", "dc2"]


def test_a_copy_warns_if_it_differs_from_its_source(tmp_path):
    source = tmp_path / "topology.json"
    nodes = [{"Node": "alpha", "Role": "server"}, {"Node": "beta", "Failed": True}]
    source.write_text(json.dumps({"Nodes": nodes}))
    with pytest.warns(UserWarning, match="1 agent down, as in the source: beta"):
        sim = fake_consul.start(from_=source)

    with sim:
        assert list(sim.agents) == ["alpha", "beta"]


def test_the_token_of_the_simulation_is_sent():
    with fake_consul.start(options=["-sim-token", "secret"]) as simulation:
        assert len(simulation.cluster()["agents"]) == 1


def test_the_module_is_the_command():
    command = [sys.executable, "-m", "fake_consul", "version"]
    assert subprocess.check_output(command, text=True).startswith("Consul v")


def test_a_wrong_binary_is_named(monkeypatch):
    monkeypatch.setenv("FAKE_CONSUL_BINARY", "/no/such/file")
    with pytest.raises(FakeConsulError, match="FAKE_CONSUL_BINARY is /no/such/file"):
        fake_consul.start()
