# SPDX-License-Identifier: MIT
"""What docs/reference/fixtures.md says about Python, beyond the ordinary tests."""

import json
import os
import ssl
import threading
from urllib.request import Request, urlopen

import consul
import pytest

import fake_consul
from fake_consul import FakeConsulError, InconclusiveError, actions


def variables():
    return {name: value for name, value in os.environ.items() if name.startswith("CONSUL_")}


@pytest.mark.fake_consul(acl="deny")
def test_the_code_has_only_the_token_that_the_test_gives_it(consul_agent):
    consul_agent.kv["secret/db"] = "x"
    with pytest.raises(consul.ACLPermissionDenied):
        consul.Consul().kv.get("secret/db")
    assert consul.Consul(token=consul_agent.token).kv.get("secret/db")[1]["Value"] == b"x"
    assert consul_agent.token not in [*os.environ.values(), *consul_agent.environment.values()]


@pytest.mark.parametrize("name", ["CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE", "CONSUL_TOKEN"])
def test_the_token_of_the_shell_is_hidden(monkeypatch, name):
    monkeypatch.setenv(name, "a developer's")
    with fake_consul.start(acl="deny") as sim:
        assert name not in {**os.environ, **sim.environment}
    assert os.environ[name] == "a developer's"


@pytest.mark.fake_consul(acl="deny")
class TestWithACLs:
    @pytest.mark.fake_consul(clients=1)
    def test_a_marker_keeps_the_acls_of_its_class(self, consul_agent):
        assert "c1" in consul_agent.agents
        with pytest.raises(consul.ACLPermissionDenied):
            consul.Consul().kv.get("secret/db")


def test_simulations_restore_the_variables_in_any_order():
    before = variables()
    first = fake_consul.start(clients=1)
    second = fake_consul.start()
    assert variables() == second.environment
    assert "CONSUL_HTTP_ADDR_C1" not in os.environ

    first.stop()
    assert variables() == second.environment
    second.stop()
    assert variables() == before


def test_a_client_takes_the_host_and_the_port(consul_cluster):
    client = consul.Consul(host=consul_cluster.host, port=consul_cluster.port)
    assert client.agent.self()["Config"]["NodeName"] == "c1"


def test_instances_are_registered_and_read_back(consul_cluster):
    sim = consul_cluster
    assert sim.register("web", port=8000, tags=["v1"], meta={"zone": "a"}) == "web-8000"
    sim.register("web", port=8001, status="critical")
    sim.register("web", port=8000, address="10.0.0.1", status="warning")
    sim.register("web", id="canary", port=1)
    sim.register("web", id="canary", port=2)

    found = sim.committed.instances("web")
    assert [(one.id, one.port, one.status, one.tags, one.meta) for one in found] == [
        ("canary", 2, "passing", (), {}),
        ("web-10.0.0.1-8000", 8000, "warning", (), {}),
        ("web-8000", 8000, "passing", ("v1",), {"zone": "a"}),
        ("web-8001", 8001, "critical", (), {}),
    ]
    assert len(sim.committed.instances("web", passing_only=True)) == 2
    with pytest.raises(TypeError, match=r"such as \['v1'\]"):
        sim.register("web", tags="v1")


@pytest.mark.fake_consul(acl="deny", datacenters={"dc1": 1, "dc2": 1})
def test_committed_data_is_read_without_a_leader_or_a_token(consul_agent):
    consul_agent.kv["config/color"] = "blue"
    consul_agent.faults.crash("servers")
    assert consul_agent.committed.pair("config/color").value == b"blue"
    assert [pair.key for pair in consul_agent.committed.pairs()] == ["config/color"]
    assert consul_agent.committed_in("dc2").pairs() == []


@pytest.mark.fake_consul(https=True)
def test_every_agent_serves_https(consul_cluster):
    context = ssl.create_default_context(cafile=consul_cluster.ca_file)
    context.verify_flags |= ssl.VERIFY_X509_STRICT  # the default since Python 3.13
    urls = {"c1": consul_cluster.https_url}
    urls["s2"] = "https://" + consul_cluster.agents["s2"].https_address
    for name, url in urls.items():
        response = urlopen(url + "/v1/agent/self", context=context)
        assert json.load(response)["Config"]["NodeName"] == name

    consul_cluster.stop()
    assert not os.path.exists(consul_cluster.ca_file)


@pytest.mark.parametrize("name", ["https_url", "ca_file"])
def test_https_needs_its_setting(consul_agent, name):
    with pytest.raises(FakeConsulError, match="https=True"):
        getattr(consul_agent, name)


def test_responses_are_changed_once_or_for_a_while(consul_agent):
    client = consul.Consul()
    consul_agent.faults.wire(actions.delay("100ms"), count=1)
    client.kv.get("color")
    assert consul_agent.journal.requests()[0].duration.total_seconds() >= 0.1

    consul_agent.faults.wire(actions.respond(503), lifetime="1h")
    for _ in range(2):
        with pytest.raises(consul.ConsulException, match="503"):
            client.kv.get("color")
    consul_agent.clock.advance("1h")
    assert client.kv.get("color")[1] is None


def test_requests_are_matched_by_their_headers_and_bodies(consul_agent):
    for color, trace in [("blue & green", "a:1"), ("red", "b")]:
        url, headers = consul_agent.url + "/v1/kv/color", {"X-Trace": trace, "X-Team": "web"}
        urlopen(Request(url, color.encode(), headers, method="PUT"))

    journal = consul_agent.journal
    for match in [{"body": "e & g"}, {"headers": {"x-trace": "a:1", "X-Team": "web"}}]:
        assert [request.body for request in journal.requests(**match)] == ["blue & green"]
        journal.verify(exactly=1, **match)
    with pytest.raises(AssertionError, match="FAIL: 0 requests"):
        journal.verify(exactly=1, body="red", headers={"X-Trace": "a:1"})


def test_requests_returns_more_than_a_thousand(consul_agent):
    client = consul.Consul()
    for _ in range(1001):
        client.status.leader()
    assert len(consul_agent.journal.requests()) == 1001


def test_a_wait_lasts_until_a_key_and_an_instance_exist(consul_agent):
    has_checked = threading.Event()

    def work():
        has_checked.wait()
        consul_agent.kv["done"] = "1"
        consul_agent.register("web")

    def is_done():
        try:
            return consul_agent.kv["done"] == b"1"
        finally:
            has_checked.set()

    worker = threading.Thread(target=work)
    worker.start()
    consul_agent.wait_until(is_done)
    consul_agent.wait_until(lambda: consul_agent.committed.instances("web")[0].passing)
    worker.join()


@pytest.mark.parametrize("condition", [lambda: {}["done"], lambda: [][0]])
def test_a_wait_that_times_out_shows_what_was_missing(consul_agent, condition):
    with pytest.raises(TimeoutError) as error:
        consul_agent.wait_until(condition, timeout=0)
    assert isinstance(error.value.__cause__, LookupError)


def test_a_with_block_shows_the_seed_and_the_requests_of_a_failure(capsys):
    with pytest.raises(InconclusiveError), fake_consul.start(seed=42) as sim:
        consul.Consul().kv.get("color")
        sim.journal.verify(at_most=1, path="/v1/kv/colour")
    output = capsys.readouterr().err
    assert "seed 42" in output
    assert "GET /v1/kv/color" in output


def test_a_shared_cluster_keeps_its_data_but_not_the_faults_of_a_test(pytester):
    pytester.makepyfile("""
        import consul, fake_consul, pytest

        @pytest.fixture(scope="module")
        def sim():
            with fake_consul.start(servers=3) as sim:
                yield sim

        @pytest.fixture(scope="module")
        def app(sim):
            client = consul.Consul()
            client.kv.put("color", "blue")
            yield client
            client.kv.delete("color")

        @pytest.mark.parametrize("selector", ["follower", "leader", "all", "c1"])
        def test_outage(sim, app, selector):
            assert (sim.seed, sim.faults.active()) == (42, [])
            assert all(a["voter"] for a in sim.cluster()["agents"] if a["role"] == "server")
            assert app.kv.get("color", consistency="consistent")[1]["Value"] == b"blue"
            sim.journal.verify(exactly=1, method="GET")

            sim.faults.crash(selector)
            sim.clock.advance("1m")
            sim.clock.pause()

        def test_clock(sim):
            sim.clock.sleep("1ms")

        def test_idle_fault(sim):
            sim.faults.fail("txn-conflict")

        def test_failure(app):
            assert app.kv.get("missing")[1]

        def test_last_fault(sim):
            sim.faults.crash("c1")
    """)
    result = pytester.runpytest_subprocess("--sim-seed=42")
    result.assert_outcomes(passed=6, failed=2, warnings=0)
    result.stdout.fnmatch_lines(
        [
            "*test_idle_fault*",
            "INCONCLUSIVE: * was never applied*",
            "*test_failure*",
            "Seed 42. Reproduce it with: *",
            "*GET /v1/kv/missing*404*",
        ]
    )


def test_each_test_is_pointed_to_the_cluster_that_it_uses(pytester):
    pytester.makepyfile("""
        import os
        import consul, fake_consul, pytest

        @pytest.fixture(scope="session")
        def plain():
            with fake_consul.start() as sim:
                yield sim

        @pytest.fixture(scope="class")
        def broken():
            with fake_consul.start() as sim, sim.faults.fail("acl-not-found"):
                yield sim

        class TestClusters:
            @pytest.mark.parametrize("round", range(2))
            def test_broken(self, broken, round):
                with pytest.raises(consul.ACLPermissionDenied):
                    consul.Consul().kv.get("color")

            def test_plain(self, plain):
                assert os.environ["CONSUL_HTTP_ADDR"] == plain.address

            def test_broken_again(self, broken):
                assert os.environ["CONSUL_HTTP_ADDR"] == broken.address

        def test_own(plain, consul_agent):
            assert os.environ["CONSUL_HTTP_ADDR"] == consul_agent.address

        def test_simulation(plain):
            def body(sim):
                assert "CONSUL_HTTP_ADDR" not in os.environ

            fake_consul.simulate(body, allow_inconclusive=True)
            assert os.environ["CONSUL_HTTP_ADDR"] == plain.address
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=6)


def test_a_simulation_test_does_not_get_the_token_of_the_shell(pytester, monkeypatch):
    monkeypatch.setenv("CONSUL_TOKEN", "a developer's")
    pytester.makepyfile("""
        import os, pytest

        @pytest.mark.consul_simulation(allow_inconclusive=True)
        def test_hidden(sim):
            assert "CONSUL_TOKEN" not in os.environ
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=1)
