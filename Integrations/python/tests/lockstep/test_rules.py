# SPDX-License-Identifier: MIT
"""The rules find typical bugs in a test without assertions."""

import http.client
import json
import os
import re
import time
from contextlib import nullcontext

import pytest

from fake_consul import FakeConsulError, InconclusiveError, SimulationFailed, simulate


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


def search(main, *kinds, runs=20, **options):
    def body(sim):
        sim.process("app", lambda _: main(), on=sim.clients[0], **options)
        sim.random_faults(*kinds, seconds=120)

    return simulate(body, clients=1, seeds=range(runs))


@pytest.mark.parametrize("main", [watch, serve, lead])
def test_a_correct_program_passes_without_a_warning(main):
    assert "the rule" not in str(search(main))


@pytest.mark.parametrize(
    ("rule", "kind", "main"),
    [
        ("registers once", "replacement", lambda: serve(registers_again=False)),
        ("does not reacquire its lock", "session_loss", lambda: lead(replaces_session=False)),
        ("no timeout", "pause", lambda: watch(timeout=None)),
        ("does not recover", "error", lambda: watch(delay=99_999)),
        ("no back-off", "crash", lambda: watch(delay=0.025)),
    ],
)
def test_a_bug_violates_its_rule(rule, kind, main):
    with pytest.raises(SimulationFailed, match=f'the rule "{rule}" was violated'):
        search(main, kind, runs=2)


def test_an_assertion_comes_before_an_earlier_violation(capsys):
    def body(sim):
        sim.process("app", lambda _: watch(delay=99_999), on=sim.clients[0])
        sim.random_faults("crash", seconds=120)
        assert sim.seed != 3, "planted"

    report = (
        r'^Run 4 .*planted(?s:.*)other failure:\n.*"does not recover".*\n +FAKE_CONSUL_SCHEDULE'
    )
    with pytest.raises(SimulationFailed, match=report):
        simulate(body, clients=1, seeds=range(20))
    assert re.search('run 2: .*"does not recover".*\n.*run 4: .*planted', capsys.readouterr().err)


def test_a_report_points_at_the_violation():
    def body(sim, timeout):
        sim.faults.pause("c1", lifetime=80)
        sim.process("app", lambda _: watch(timeout), on=sim.clients[0])
        time.sleep(140)

    simulate(lambda sim: body(sim, 15), clients=1)
    with pytest.raises(SimulationFailed, match=r"failed after 70\.") as failure:
        simulate(lambda sim: body(sim, None), clients=1)
    failure.match(r"The request was sent at test_rules.py:\d+")
    failure.match(r"! .* GET /v1/kv/color.* still waiting after 70.0s.*<- no timeout")
    assert "ends: " not in str(failure.value)


@pytest.mark.parametrize("is_disabled", [False, True])
def test_a_retry_loop_with_a_tiny_delay_stays_cheap(is_disabled):
    def main(_):
        for _ in range(400):
            status, _, _ = send("GET", "kv/color")
            time.sleep(5 if status == 404 else 0)
        raise AssertionError("the flood was not slowed down")

    def body(sim):
        sim.process("app", main, on=sim.clients[0])
        sim.random_faults("crash", seconds=20)

    expected = pytest.raises(SimulationFailed, match=r'^Run 2 failed after 5\..*"no back-off"')
    with nullcontext() if is_disabled else expected:
        disabled = ["no back-off"] if is_disabled else []
        simulate(body, clients=1, seeds=range(2), disabled_rules=disabled)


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


@pytest.mark.parametrize(
    ("acl", "policy", "text"), [(None, "write", 'acl="deny"'), ("deny", "wrte", "use read, write")]
)
def test_a_token_that_cannot_be_created_is_a_usage_error(acl, policy, text):
    def body(sim):
        sim.process("app", print, on=sim.clients[0], token_rules=f'operator = "{policy}"')

    with pytest.raises(FakeConsulError, match=f"^Can't create the token: .*{text}"):
        simulate(body, acl=acl)
