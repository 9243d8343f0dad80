# SPDX-License-Identifier: MIT
"""Instances, locks, addresses and held requests, as docs/reference/fixtures.md lists them."""

import socket
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import consul
import pytest

import fake_consul
from fake_consul import FakeConsulError, InconclusiveError, actions


def instances(sim, datacenter="dc1"):
    found = sim.committed_in(datacenter).instances("web")
    return [(each.id, each.node, each.port, each.status) for each in found]


@pytest.mark.fake_consul(datacenters={"dc1": "1+2", "dc2": "1+1"}, acl="deny", paused=True)
def test_an_instance_changes_at_any_agent_of_any_datacenter(consul_cluster):
    sim = consul_cluster
    sim.register("web", id="web-1", port=1, agent=sim.agents["c2"])
    sim.register("web", id="web-1", port=2, datacenter="dc2")
    sim.register("web", id="web-1", port=3)
    assert instances(sim) == [("web-1", "c2", 3, "passing")]
    assert instances(sim, "dc2") == [("web-1", "c1", 2, "passing")]

    with pytest.raises(FakeConsulError, match="c2"):
        sim.set_health("web-1", "critical")
    sim.set_health("web-1", "critical", datacenter="dc2")
    sim.deregister("web-1", agent="c2")
    assert instances(sim) == []
    assert instances(sim, "dc2") == [("web-1", "c1", 2, "critical")]


def test_an_instance_of_the_application_fails_and_disappears(consul_agent):
    client, id = consul.Consul(), "web/1 ?#%"
    client.agent.service.register("web", id, check=consul.Check.ttl("1h"))
    consul_agent.set_health(id, "warning", output="slow")
    [check] = client.health.checks("web")[1]
    assert (check["Status"], check["Output"]) == ("warning", "slow")

    consul_agent.deregister(id)
    assert client.health.service("web")[1] == []
    with pytest.raises(FakeConsulError, match="web/1"):
        consul_agent.deregister(id)


def test_a_rival_holds_a_lock_until_its_session_ends(consul_agent):
    client = consul.Consul()
    own = client.session.create(name="worker", ttl=30)
    rival = consul_agent.hold_lock("leader", b"other", name="rival")
    assert not client.kv.put("leader", "", acquire=own)
    assert consul_agent.kv["leader"] == b"other"
    assert [(each.id, each.name, each.ttl, each.keys) for each in consul_agent.sessions()] == [
        (own, "worker", timedelta(seconds=30), ()),
        (rival, "rival", None, ("leader",)),
    ]

    consul_agent.end_session(rival)
    assert client.kv.put("leader", "", acquire=own)
    with pytest.raises(FakeConsulError, match=own[:8]):
        consul_agent.hold_lock("leader")

    consul_agent.end_session(consul_agent.sessions()[0])
    assert consul_agent.committed.pair("leader").session is None
    with pytest.raises(FakeConsulError, match=own):
        consul_agent.end_session(own)


@pytest.mark.fake_consul(datacenters={"dc1": 1, "dc2": 1})
def test_a_lock_belongs_to_its_datacenter(consul_agent):
    rival = consul_agent.hold_lock("leader", datacenter="dc2")
    assert consul_agent.sessions() == []
    assert [each.id for each in consul_agent.sessions(datacenter="dc2")] == [rival]
    consul_agent.end_session(rival)
    assert consul_agent.sessions(datacenter="dc2") == []


@pytest.mark.fake_consul(datacenter="eu")
def test_the_datacenter_has_a_name_and_answers_dns_queries(consul_cluster):
    assert consul.Consul().catalog.datacenters() == [consul_cluster.datacenter] == ["eu"]
    assert consul_cluster.dns_address == consul_cluster.agents["c1"].dns

    consul_cluster.register("web", address="10.0.0.7")
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0" + b"\3web\7service\2eu\6consul\0" + b"\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as dns:
        dns.sendto(query, (consul_cluster.host, consul_cluster.dns_port))
        assert dns.recv(512).endswith(socket.inet_aton("10.0.0.7"))


@pytest.mark.parametrize("clients", [0, 1])
def test_the_agent_of_the_application_has_a_fixed_port(clients):
    # While this socket is bound, the kernel gives its port to no other program.
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        port = reservation.getsockname()[1]
        with fake_consul.start(clients=clients, port=port) as sim:
            *_, agent = sim.agents.values()
            assert sim.port == agent.port == port
            assert consul.Consul().agent.self()["Config"]["NodeName"] == agent.name


def test_a_held_request_is_executed_after_a_rivals_write(consul_agent):
    with ThreadPoolExecutor() as pool:
        with consul_agent.faults.wire(actions.hold(), method="PUT", count=1) as rule:
            write = pool.submit(consul.Consul().kv.put, "color", "blue", cas=0)
            consul_agent.wait_until(rule.held)
            consul_agent.kv["color"] = "red"
        assert write.result() is False
    assert consul_agent.kv["color"] == b"red"


def test_a_report_has_the_reason_the_checks_and_the_log(pytester):
    pytester.makepyfile("""
        import consul, requests

        def test_fails(consul_agent):
            consul_agent.register("web", status="critical", output="the disk is full")
            url = consul_agent.url + "/v1/agent/service/register"
            assert requests.put(url, json={"Port": 1}).ok
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        ["*- fake-consul -*", "*service/register*400*Missing service name*", "*the disk is full*"]
    )
    result.stdout.fnmatch_lines(["*- fake-consul -*", "*[[]ERROR]*"])


def test_a_request_has_the_reason_for_its_error(consul_agent):
    with pytest.raises(consul.ConsulException):
        consul.Consul().agent.service.register("")
    with pytest.raises(AssertionError, match="400 in .*, Missing service name"):
        consul_agent.journal.verify(exactly=0, status=400)


def test_a_reset_returns_to_the_real_time(consul_agent):
    consul_agent.clock.advance("2h")
    consul_agent.clock.pause()
    before = datetime.now(timezone.utc)
    consul_agent.reset()
    margin = timedelta(seconds=1)
    assert before - margin < consul_agent.clock.now() < datetime.now(timezone.utc) + margin


@pytest.mark.parametrize("servers, paused", [(1, False), (1, True), (3, True)])
def test_a_fault_has_settled_when_it_returns(servers, paused):
    with fake_consul.start(servers=servers, paused=paused, allow_inconclusive=True) as sim:
        sim.kv["old"] = "1"
        sim.faults.fail("starts-empty")
        assert sim.leader
        sim.kv["new"] = "2"
        assert list(sim.kv) == ["new"]


def test_a_failure_whose_symptom_no_client_saw_is_inconclusive():
    """A health watch uses the streaming backend, so it gets no error without a leader."""
    with pytest.raises(InconclusiveError, match="no-leader"), fake_consul.start(servers=3) as sim:
        health = consul.Consul().health
        index, _ = health.service("web", index=1)
        with sim.faults.fail("no-leader"):
            health.service("web", index=index, wait="10ms")
