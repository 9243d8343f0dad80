# SPDX-License-Identifier: MIT
"""Checks and scoped faults pass only with evidence."""

import subprocess
import sys
from concurrent.futures import Future
from threading import Event

import consul
import pytest

from fake_consul import InconclusiveError, actions, find_binary, start


def run(*arguments):
    return subprocess.run([find_binary(), *arguments], capture_output=True, text=True)


def test_absence_needs_a_client_that_did_something(consul_agent):
    consul_agent.kv["a"] = "b"
    with pytest.raises(InconclusiveError, match="no client has sent a request"):
        consul_agent.journal.verify(exactly=0, method="DELETE")

    consul.Consul().kv.get("a")
    assert consul_agent.journal.verify(exactly=0, method="DELETE") == "1 request, 0 matching"

    consul.Consul().kv.delete("a")
    with pytest.raises(AssertionError, match="FAIL: 1 request"):
        consul_agent.journal.verify(exactly=0, method="DELETE", allow_inconclusive=True)


def test_a_filter_that_matches_nothing_is_inconclusive(consul_agent):
    consul.Consul().kv.get("a")
    with pytest.raises(InconclusiveError, match="/v1/kvv/"):
        consul_agent.journal.verify(at_most_per_second=5, path="/v1/kvv/*")
    consul_agent.journal.verify(at_most_per_second=5, path="/v1/kvv/*", allow_inconclusive=True)


def test_an_upper_limit_is_inconclusive_if_the_port_was_closed(consul_cluster):
    consul.Consul().agent.services()
    consul_cluster.faults.crash("c1").undo()
    for limit in [{"exactly": 0, "method": "DELETE"}, {"at_most_per_second": 5}]:
        with pytest.raises(InconclusiveError, match="refused connections to c1.*connection-reset"):
            consul_cluster.journal.verify(**limit)

    consul_cluster.journal.verify(at_least=1)
    with pytest.raises(AssertionError, match="FAIL: 1 request"):
        consul_cluster.journal.verify(at_most=0)

    consul_cluster.journal.clear()
    consul.Consul().agent.services()
    consul_cluster.journal.verify(at_most_per_second=5)


def test_a_rule_can_match_the_body(consul_agent):
    consul_agent.faults.wire(actions.respond(500), body="red")
    assert consul.Consul().kv.put("color", "blue")
    with pytest.raises(consul.ConsulException):
        consul.Consul().kv.put("color", "red")


def test_a_rule_that_was_never_applied_is_inconclusive(consul_agent):
    with pytest.raises(InconclusiveError, match="never applied"):
        with consul_agent.faults.wire(actions.reset(), path="/v1/kv", lifetime="1h"):
            consul.Consul().kv.get("a")
            consul_agent.clock.advance("1h")
    with consul_agent.faults.fail("connection-refused"), pytest.raises(OSError):
        consul.Consul().kv.get("a")
    with consul_agent.faults.fail("txn-conflict", allow_inconclusive=True):
        pass


@pytest.mark.parametrize(
    "inject",
    [
        lambda faults: faults.fail("no-leader"),
        lambda faults: faults.fail("session-gone"),
        lambda faults: faults.gray("leader", error="EOF"),
        lambda faults: faults.random_faults(lifetime=60),
    ],
)
def test_a_fault_of_a_cluster_that_touched_nothing_is_inconclusive(consul_cluster, inject):
    with pytest.raises(InconclusiveError), inject(consul_cluster.faults):
        pass


@pytest.mark.fake_consul(paused=True)
def test_a_rate_names_a_paused_clock(consul_agent):
    for _ in range(3):
        consul.Consul().kv.get("a")
    with pytest.raises(AssertionError, match="the clock was paused"):
        consul_agent.journal.verify(at_most_per_second=2)


def test_a_count_is_inconclusive_after_skipped_time(consul_agent):
    consul.Consul().kv.get("a")
    consul_agent.clock.advance("5m")
    with pytest.raises(InconclusiveError, match="skipped .* allow_skipped_time=True"):
        consul_agent.journal.verify(at_most=10)

    consul_agent.journal.verify(at_most=10, allow_skipped_time=True)
    with pytest.raises(AssertionError, match="FAIL: 1 request"):
        consul_agent.journal.verify(exactly=2, allow_skipped_time=True)


def test_a_rule_without_a_block_is_checked_at_the_end(pytester):
    pytester.makepyfile("""
        import consul

        def test_idle(consul_agent):
            consul_agent.faults.fail("index-zero")

        def test_active(consul_agent):
            consul_agent.faults.fail("index-zero")
            consul.Consul().kv.get("a")
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["*test_idle*", "INCONCLUSIVE: f1 * was never applied*"])


@pytest.mark.parametrize(
    "inject",
    [
        lambda faults: faults.pause("c1"),
        lambda faults: faults.partition("c1"),
        lambda faults: faults.slow("c1", latency="1s"),
        lambda faults: faults.fail("no-leader"),
    ],
)
def test_a_fault_is_inconclusive_if_the_client_uses_another_address(inject):
    with pytest.raises(InconclusiveError, match="allow_inconclusive=True to the marker"):
        with start(servers=3) as simulation:
            simulation.kv["color"] = "blue"
            with pytest.raises(OSError), inject(simulation.faults):
                consul.Consul(host="127.0.0.1", port=1).kv.get("color")


def test_a_fault_needs_a_client_only_by_the_end_of_the_test(pytester):
    pytester.makepyfile("""
        import consul, pytest

        def test_without_a_client(consul_agent):
            with consul_agent.faults.pause("s1"):
                pass

        def test_with_a_later_client(consul_agent):
            with consul_agent.faults.pause("s1"):
                pass
            consul.Consul().kv.get("a")

        def test_with_a_closed_port(consul_agent):
            with consul_agent.faults.crash("s1"), pytest.raises(OSError):
                consul.Consul().kv.get("a")

        def test_after_tests_with_a_client(consul_agent):
            consul_agent.faults.pause("s1")

        @pytest.mark.fake_consul(allow_inconclusive=True)
        def test_accepted(consul_agent):
            consul_agent.faults.pause("s1")
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=3, failed=2, warnings=0)
    reason = "INCONCLUSIVE: *pause s1*none has sent any request*"
    result.stdout.fnmatch_lines(["*test_without_a_client*", reason, "*test_after_tests*", reason])


@pytest.mark.parametrize("seed", [10, 11, 13, 19])
def test_the_majority_includes_the_leader(seed):
    with start(servers=3, seed=seed, allow_inconclusive=True) as simulation:
        leader = simulation.leader
        assert leader in simulation.faults.crash("majority").agents


def test_a_rule_is_checked_at_the_end_of_its_simulation():
    with pytest.raises(InconclusiveError, match="never applied"), start() as simulation:
        simulation.faults.fail("txn-conflict")


@pytest.mark.parametrize(
    "condition",
    [
        lambda: filter(None, []),
        lambda: [False, False],
        lambda: consul.Consul().kv.get("missing"),
        lambda: consul.Consul().health.service("missing"),
        Future,
        Event,
    ],
)
def test_a_condition_that_is_always_true_is_rejected(consul_agent, condition):
    with pytest.raises(TypeError, match="is always true"):
        consul_agent.wait_until(condition)


def test_a_failure_keeps_its_count_after_its_end(consul_agent):
    with consul_agent.faults.fail("index-zero") as failure:
        consul.Consul().kv.get("a")
        consul_agent.faults.heal()
    assert failure.applied() == 1


@pytest.mark.parametrize(
    "flags, status, label",
    [
        ("-at-most 1", 0, "PASS"),
        ("-at-most 0 -allow-inconclusive", 2, "FAIL"),
        ("-at-most 1 -method PUT", 3, "INCONCLUSIVE"),
        ("-at-most 1 -method PUT -allow-inconclusive", 0, "INCONCLUSIVE"),
        ("-at-most 0 clear", 1, ""),
    ],
)
def test_the_command_exits_with_the_verdict(consul_agent, flags, status, label):
    consul.Consul().kv.get("a")
    result = run("sim", "journal", *flags.split())
    assert (result.returncode, result.stdout.partition(":")[0]) == (status, label)


@pytest.mark.parametrize("command, label", [("undo f1", "INCONCLUSIVE"), ("heal", "Warning")])
def test_the_command_reports_a_failure_that_was_never_applied(consul_agent, command, label):
    consul_agent.faults.fail("txn-conflict", allow_inconclusive=True)
    assert f"{label}: f1 (fail txn-conflict) was never" in run("sim", *command.split()).stdout


def test_fixtures_start_no_cluster_inside_another(pytester):
    pytester.makepyfile("def test_a(consul_agent): ...\ndef test_b(consul_cluster): ...")
    result = run("run", "--", sys.executable, "-m", "pytest", "-p", "no:cacheprovider")
    assert "2 errors" in result.stdout
    assert "Run pytest directly" in result.stdout
