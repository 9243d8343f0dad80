# SPDX-License-Identifier: MIT
"""Plain Python values work, or get an error that says what is expected."""

from datetime import timedelta

import pytest
import requests

import fake_consul
from fake_consul import FakeConsulError, actions


@pytest.mark.parametrize(
    "false, true",
    [([], [0]), ({}, {"a": None}), ("", "text"), (0, 2), (None, object()), ((), ("7", ["web"]))],
)
def test_a_wait_ends_at_the_first_true_value(consul_agent, false, true):
    results = [true, true, false]
    consul_agent.wait_until(results.pop, timeout="1m")
    assert results == [true]


def test_a_timeout_mentions_a_missing_return(consul_agent):
    with pytest.raises(TimeoutError, match="within 0s. It returned None."):
        consul_agent.wait_until(lambda: None, timeout=timedelta())


def test_collections_bytes_and_agents_work(consul_agent):
    [agent] = consul_agent.agents.values()
    consul_agent.kv["binary"] = bytearray(b"\xff\0")
    consul_agent.register("web", tags={"b", "a"}, agent=agent)
    assert consul_agent.kv["binary"] == b"\xff\0"
    assert consul_agent.committed.instances("web")[0].tags == ("a", "b")

    with consul_agent.faults.wire(actions.respond(500, b"boom"), agent=agent):
        assert requests.get(consul_agent.url + "/v1/kv/color").text == "boom"


def test_a_single_name_is_no_list_of_letters(consul_agent):
    for name in ["a", "ab"]:
        requests.put(consul_agent.url + "/v1/session/create", json={"Name": name, "TTL": "1h"})
    consul_agent.clock.advance("3h", heartbeats="all", dead="ab")
    assert [session.name for session in consul_agent.sessions()] == ["a"]


MISTAKES = {
    "A value must be text or bytes, not 8080": lambda sim: sim.kv.update(port=8080),
    "A value must be text or bytes, not {": lambda sim: sim.kv.update(config={"a": 1}),
    "A value must be text or bytes, not None": lambda sim: sim.kv.update(config=None),
    "A key must be text, not 1": lambda sim: sim.kv[1],
    "The ID must be text, not None": lambda sim: sim.deregister(None),
    "port: must be": lambda sim: sim.register("web", port="http"),
    "meta.*must be": lambda sim: sim.register("web", meta={"version": 2}),
    "status: must be": lambda sim: sim.register("web", status="healthy"),
    "address must be text": lambda sim: sim.register("web", address=object()),
    "value must be text in UTF-8": lambda sim: sim.hold_lock("leader", b"\xff"),
    "body: must be": lambda sim: sim.faults.wire(actions.respond(200, {"a": 1})),
    "An action must be a call": lambda sim: sim.faults.wire(actions.reset),
    "A duration must be .*, not \\[1]": lambda sim: sim.clock.advance([1]),
    "A duration must be .*, not 'soon'": lambda sim: sim.wait_until(list, timeout="soon"),
    "A time must be a datetime": lambda sim: sim.journal.requests(since=1.5),
    "datacenters must be a dictionary": lambda _: fake_consul.start(datacenters=2),
    "instances must be a dictionary": lambda _: fake_consul.start(instances=["web"]),
    "consul_version must be text": lambda _: fake_consul.start(consul_version=1.20),
    "options must be a list": lambda _: fake_consul.start(options="-sim-paused"),
    "command must be a list": lambda _: fake_consul.exam("./my-service"),
}


@pytest.mark.parametrize("message", MISTAKES)
def test_a_wrong_value_gets_a_plain_error(consul_agent, message):
    with pytest.raises((TypeError, ValueError, FakeConsulError), match=message):
        MISTAKES[message](consul_agent)
