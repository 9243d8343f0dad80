# SPDX-License-Identifier: MIT
"""Tests the plugin in separate pytest runs."""

import http.client
import os
import signal
import subprocess
import sys
import time

import pytest


@pytest.fixture(autouse=True)
def _own_settings(monkeypatch):
    monkeypatch.setenv("CONSUL_HTTP_TOKEN", "a developer's")


def test_clients_find_the_simulation(pytester):
    pytester.makepyfile(
        """
        import os

        def test_with(consul_agent):
            assert os.environ["CONSUL_HTTP_ADDR"] == consul_agent.address
            assert "CONSUL_HTTP_TOKEN" not in os.environ

        def test_without():
            assert "CONSUL_HTTP_ADDR" not in os.environ
            assert os.environ["CONSUL_HTTP_TOKEN"] == "a developer's"
        """
    )
    pytester.runpytest_subprocess("-p", "no:cacheprovider").assert_outcomes(passed=2)


def test_a_failure_shows_how_to_repeat_it(pytester):
    pytester.makepyfile(
        """
        from urllib.request import urlopen

        def test_fails(consul_cluster):
            consul_cluster.kv["color"] = "blue"
            urlopen(consul_cluster.url + "/v1/kv/color")
            consul_cluster.faults.crash("s2")
            assert False
        """
    )

    result = pytester.runpytest_subprocess("--sim-seed=42")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        [
            "*fake-consul*",
            "Seed 42. Reproduce it with: "
            "pytest 'test_a_failure_shows_how_to_repeat_it.py::test_fails' --sim-seed=42",
            "Fault: f1 crash s2",
            "Last requests:",
            "*GET /v1/kv/color*200*",
        ]
    )


def test_a_simulation_that_dies_fails_only_one_test(pytester):
    pytester.makepyfile(
        """
        import os, signal

        def test_kills(consul_agent):
            os.killpg(consul_agent._process._process.pid, signal.SIGKILL)
            consul_agent._process._process.wait()
            consul_agent.clock.pause()

        def test_next(consul_agent):
            consul_agent.clock.pause()
        """
    )

    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines(
        ["*The simulation is not responding*Its process exited with status*"]
    )


def test_a_test_does_not_pass_if_its_simulation_has_died(pytester):
    pytester.makepyfile(
        """
        import os, signal

        def test_kills(consul_cluster):
            os.killpg(consul_cluster._process._process.pid, signal.SIGKILL)
            consul_cluster._process._process.wait()

        def test_stops(consul_agent):
            consul_agent.stop()
        """
    )

    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines(["*The simulation exited unexpectedly*status -9*"])


def test_workers_have_a_process_each(pytester):
    pytest.importorskip("xdist")
    pytester.makepyfile(
        """
        import pytest

        @pytest.mark.parametrize("number", range(6))
        def test_alone(consul_agent, number):
            assert not consul_agent.kv
            consul_agent.kv["number"] = str(number)
            assert consul_agent.kv == {"number": str(number).encode()}
        """
    )
    pytester.runpytest_subprocess("-n", "2").assert_outcomes(passed=6)


def test_nothing_outlives_a_killed_run(pytester):
    pytester.makepyfile(
        """
        import pathlib, time

        def test_waits(consul_agent, consul_cluster):
            addresses = f"{consul_agent.address} {consul_cluster.address}\\n"
            pathlib.Path("addresses").write_text(addresses)
            time.sleep(60)
        """
    )

    run = subprocess.Popen([sys.executable, "-m", "pytest", "-q"], cwd=pytester.path)
    addresses = pytester.path / "addresses"
    while not (addresses.exists() and addresses.read_text().endswith("\n")):
        assert run.poll() is None
        time.sleep(0.02)

    os.kill(run.pid, signal.SIGKILL)
    run.wait()
    for address in addresses.read_text().split():
        end = time.monotonic() + 10
        while responds(address):
            assert time.monotonic() < end, f"{address} still responds"
            time.sleep(0.02)


def responds(address: str) -> bool:
    try:
        http.client.HTTPConnection(address, timeout=5).request("GET", "/v1/status/leader")
    except OSError:
        return False
    return True
