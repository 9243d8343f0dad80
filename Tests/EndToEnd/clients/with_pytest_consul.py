# SPDX-License-Identifier: MIT
"""Tests with the plugin pytest-consul, which starts agents and waits for a line of their log.

Usage: python -m pytest --consul-binary BINARY with_pytest_consul.py
"""

import consul as client


def connect(ports):
    return client.Consul(port=ports["http"])


def test_service_comes_and_goes(consul):
    agent = connect(consul)
    agent.agent.service.register("web", port=80)
    _, found = agent.catalog.service("web")
    assert [entry["ServicePort"] for entry in found] == [80]
    agent.agent.service.deregister("web")
    assert agent.catalog.service("web")[1] == []


def test_each_agent_has_its_own_data(consul, consul_clean):
    assert connect(consul).kv.put("key", "value")
    assert connect(consul_clean).kv.get("key")[1] is None
    assert connect(consul_clean).agent.self()["Config"]["Datacenter"] == "pytest-consul"


def test_many_requests(consul):
    """Nobody reads the agent's log, which soon fills the pipe."""
    agent = connect(consul)
    for number in range(1000):
        assert agent.kv.put("counter", str(number))
