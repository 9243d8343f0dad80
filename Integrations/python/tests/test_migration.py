# SPDX-License-Identifier: MIT
"""The examples of docs/guides/migration.md. test_migration_bugs.py shows that each can fail."""

import pytest
import requests

from fake_consul import actions


def healthy_ports(url, service):
    """Returns the ports of a service's healthy instances. Makes up to three attempts."""
    for _ in range(3):
        try:
            response = requests.get(f"{url}/v1/health/service/{service}?passing", timeout=1)
            response.raise_for_status()
            return [entry["Service"]["Port"] for entry in response.json()]
        except requests.RequestException as error:
            last_error = error
    raise last_error


def test_skips_unhealthy_instances(consul_agent):
    consul_agent.register("web", port=8001)
    consul_agent.register("web", port=8002, status="critical")

    assert healthy_ports(consul_agent.url, "web") == [8001]


def test_retries_after_an_error(consul_agent):
    consul_agent.register("web", port=8001)
    consul_agent.faults.wire(actions.respond(500), path="/v1/health/service/web", count=1)

    assert healthy_ports(consul_agent.url, "web") == [8001]
    consul_agent.journal.verify(exactly=2, path="/v1/health/service/web")


def test_gives_up_on_a_slow_agent(consul_agent):
    consul_agent.faults.wire(actions.delay("5s"))

    with pytest.raises(requests.Timeout):
        healthy_ports(consul_agent.url, "web")
