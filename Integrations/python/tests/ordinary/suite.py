# SPDX-License-Identifier: MIT
"""Tests as users write them. test_ordinary.py runs them, and checks their verdicts."""

import threading
from pathlib import Path

import clients
import pytest

import fake_consul
from fake_consul import actions


def test_discovery(consul_agent, is_broken):
    consul_agent.register("web", port=8001, status="critical")
    consul_agent.register("web", port=8000)
    assert clients.healthy_ports("web", is_broken) == [8000]


def test_retry(consul_agent, is_broken):
    consul_agent.kv["config/color"] = "blue"
    consul_agent.faults.wire(actions.respond(500), path="/v1/kv/*", count=2)
    assert clients.read_with_retries("config/color", is_broken) == b"blue"


def test_timeout(consul_cluster, is_broken, timeout):
    results = []

    def read():
        results.append(clients.read_or_default(consul_cluster.url, "flag", b"off", is_broken))

    with consul_cluster.faults.pause("c1"):
        threading.Thread(target=read).start()
        consul_cluster.wait_until(lambda: results == [b"off"], timeout)


def test_back_off(consul_agent, is_broken):
    with consul_agent.faults.fail("connection-reset") as outage, clients.Poller(is_broken):
        consul_agent.wait_until(lambda: outage.applied() >= (20 if is_broken else 4), 120)
    consul_agent.journal.verify(at_most_per_second=3, path="/v1/kv/*")


@pytest.mark.fake_consul(acl="deny")
def test_token(consul_agent, is_broken):
    consul_agent.kv["secret/db"] = "hunter2"
    token = consul_agent.token_for('key_prefix "secret/" { policy = "read" }')
    assert clients.read_secret(token, is_broken) == b"hunter2"


def test_lost_lock(consul_agent, is_broken, timeout):
    with clients.Worker(is_broken) as worker:
        consul_agent.wait_until(lambda: worker.is_leader)
        consul_agent.faults.fail("session-gone")
        consul_agent.wait_until(lambda: not worker.is_leader, timeout)


def test_heartbeat(consul_agent, is_broken, timeout):
    requests = consul_agent.journal.requests

    def is_healthy():
        return len(consul_agent.committed.instances("api", passing_only=True)) == 1

    with clients.Heartbeat(is_broken):
        consul_agent.wait_until(is_healthy)
        consul_agent.faults.fail("unknown-service")
        consul_agent.wait_until(lambda: len(requests(path="*/register")) == 2, timeout)
        consul_agent.wait_until(is_healthy)


def test_request_body(consul_agent, is_broken):
    clients.announce(8000, is_broken)
    [request] = consul_agent.journal.requests(method="PUT", path="/v1/agent/service/register")
    assert '"ttl": "30s"' in request.body


@pytest.mark.fake_consul(seed_data=Path(__file__).parent / "seed-data")
def test_seed_data(consul_agent, is_broken):
    assert clients.read_setting("color", is_broken) == b"blue"


@pytest.mark.fake_consul(https=True)
def test_tls(consul_agent, is_broken):
    consul_agent.kv["color"] = "blue"
    url, ca_file = consul_agent.https_url, consul_agent.ca_file
    assert clients.read_securely(url, ca_file, "color", is_broken) == b"blue"


def test_watch(consul_agent, is_broken, timeout):
    consul_agent.kv["config/color"] = "blue"
    with clients.Watcher(is_broken) as watcher:
        consul_agent.wait_until(lambda: watcher.color == b"blue")
        del consul_agent.kv["config/color"]
        consul_agent.wait_until(lambda: watcher.color is None, timeout)


@pytest.fixture(scope="module")
def shared():
    with fake_consul.start(servers=3) as sim:
        sim.kv["config/color"] = "blue"
        yield sim


def test_shared_cluster(shared, is_broken):
    shared.faults.wire(actions.reset(), path="/v1/kv/*", count=1)
    assert clients.read_with_retries("config/color", is_broken) == b"blue"
