# SPDX-License-Identifier: MIT
"""The rules find typical bugs in a test without assertions."""

import http.client
import json
import os
import time

import pytest

from fake_consul import InconclusiveError, SimulationFailed, simulate


def send(method, path, body=None, timeout=15):
    connection = http.client.HTTPConnection("localhost", 8500, timeout=timeout)
    try:
        connection.request(method, "/v1/" + path, body)
        response = connection.getresponse()
        return response.status, response.read(), response.getheader("X-Consul-Index")
    except (OSError, http.client.HTTPException):
        return 0, b"", None
    finally:
        connection.close()


def watch(timeout=15, delay=2):
    index = None
    while True:
        _, _, index = send("GET", f"kv/color?wait=10s&index={index or 0}", timeout=timeout)
        time.sleep(0 if index else delay)


def serve(registers_again=True):
    while True:
        if send("PUT", "agent/service/register", '{"Name":"a","Check":{"TTL":"15s"}}')[0] == 200:
            while send("PUT", "agent/check/pass/service:a")[0] != 404 or not registers_again:
                time.sleep(5)
        time.sleep(2)


def lead(replaces_session=True):
    while True:
        status, body, _ = send("PUT", "session/create", '{"TTL":"15s"}')
        if status == 200:
            session = json.loads(body)["ID"]
            while send("PUT", f"session/renew/{session}")[0] != 404 or not replaces_session:
                send("PUT", f"kv/lock?acquire={session}")
                time.sleep(5)
        time.sleep(2)


def search(main, **options):
    def body(sim):
        sim.process("app", lambda _: main(), on=sim.clients[0], **options)
        sim.random_faults(seconds=120)

    return simulate(body, clients=1, seeds=range(20))


@pytest.mark.parametrize("main", [watch, serve, lead])
def test_a_correct_program_passes_without_a_warning(main):
    assert "the rule" not in str(search(main))


@pytest.mark.parametrize(
    ("rule", "main"),
    [
        ("registers once", lambda: serve(registers_again=False)),
        ("does not reacquire its lock", lambda: lead(replaces_session=False)),
        ("no timeout", lambda: watch(timeout=None)),
        ("recovers slowly", lambda: watch(delay=99_999)),
        ("no back-off", lambda: watch(delay=0.025)),
    ],
)
def test_a_bug_violates_its_rule(rule, main):
    with pytest.raises(SimulationFailed, match=f'the rule "{rule}" was violated'):
        search(main)


def test_a_process_that_keeps_crashing_is_inconclusive():
    with pytest.raises(InconclusiveError, match="(?s)never starts.*ZeroDivisionError.*test_rules"):
        search(lambda: 1 / 0, restart="always")


@pytest.mark.parametrize(
    "cluster", [{"acl": "deny"}, {"hcl": 'acl { enabled = true, default_policy = "deny" }'}]
)
def test_a_report_names_the_permission_that_a_token_lacks(cluster):
    def main(_):
        for key in "ab":
            assert send("GET", f"kv/{key}?raw&token={os.environ['CONSUL_HTTP_TOKEN']}")[1] == b"1"

    def body(sim):
        sim.kv.update(a="1", b="1")
        sim.process("app", main, on=sim.clients[0], token_rules='key "a" { policy = "read" }')
        time.sleep(5)

    with pytest.raises(SimulationFailed, match="the process app lacks 'key:read' on \"b\""):
        simulate(body, **cluster)
