# SPDX-License-Identifier: MIT
"""Fixtures for the test suite of py-consul, replacing its own, which start containers.

usage: see py_consul_suite.sh
"""

import collections
import os
import subprocess

import pytest
import requests

Agent = collections.namedtuple("Agent", "port version")
ROOT = "0123456789abcdef0123456789abcdef"


def agent_at(address):
    settings = requests.get(
        "http://%s/v1/agent/self" % address, headers={"X-Consul-Token": ROOT}
    ).json()
    return Agent(int(address.rsplit(":", 1)[1]), settings["Config"]["Version"])


# The library prefers these variables to the arguments of its tests.
ADDRESS = os.environ.pop("CONSUL_HTTP_ADDR")


@pytest.fixture
def consul_port():
    """The agent of `fake-consul run`, without the data of earlier tests."""
    requests.post("http://%s/sim/v1/reset" % os.environ["CONSUL_SIM_ADDR"]).raise_for_status()
    return agent_at(ADDRESS)


@pytest.fixture
def acl_consul_instance():
    """An agent with ACLs. It gets the release from the environment."""
    settings = 'acl { enabled = true, tokens { initial_management = "%s" } }' % ROOT
    command = [
        "fake-consul",
        "run",
        "-hcl",
        settings,
        "--",
        "sh",
        "-c",
        "echo $CONSUL_HTTP_ADDR; cat",
    ]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        yield agent_at(process.stdout.readline().strip()), ROOT


def pytest_collection_modifyitems(items):
    release = agent_at(ADDRESS).version
    for item in items:
        if item.name in ("test_agent_checks", "test_service_multi_check", "test_agent_leave"):
            item.add_marker(
                pytest.mark.skip("needs a container of its own, with the agent at port 8500")
            )
        elif "templated" in item.name and release.startswith("1.16"):
            item.add_marker(pytest.mark.skip("Consul 1.16 has no templated policies"))
        elif item.name == "test_agent_metrics" and release.startswith("2.0"):
            item.add_marker(pytest.mark.skip("Consul 2.0 returns 500 right after its start"))
