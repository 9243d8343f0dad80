# SPDX-License-Identifier: MIT
"""Schedules, half-open queries and retry storms, as docs/reference/search.md describes them."""

import time
from contextlib import suppress
from functools import partial

import pytest
import requests

from fake_consul import SimulationFailed, actions, simulate

URL = "http://localhost:8500/v1/kv/key"
SCHEDULE = '{"seed":77,"faults":[{"at":"6s","kind":"partition","groups":[["c1"]],"for":"25s"}]}'


def write_without_retries(sim):
    def main(process):
        while True:
            requests.put(URL, timeout=2).raise_for_status()
            time.sleep(5)

    sim.process("writer", main, on=sim.clients[0])
    sim.random_faults(seconds=60)


def test_a_regression_case_runs_before_the_seeds():
    with pytest.raises(SimulationFailed, match='(?s)c1 is cut off.*"seed":77'):
        simulate(write_without_retries, seeds=range(20), regressions=[SCHEDULE])


def test_a_schedule_replaces_the_seeds(monkeypatch):
    monkeypatch.setenv("FAKE_CONSUL_SCHEDULE", SCHEDULE)
    with pytest.raises(SimulationFailed, match='(?s)c1 is cut off for 25s.*"seed":77'):
        simulate(write_without_retries, seeds=range(20))

    monkeypatch.setenv("FAKE_CONSUL_SCHEDULE", '{"seed":77,"faults":[]}')
    report = simulate(write_without_retries, seeds=range(20), allow_inconclusive=True)
    assert list(report.traces) == [77]


def test_a_parked_watch_needs_a_timeout():
    def body(sim, timeout):
        seen = []

        def watch(process):
            index = 0
            while True:
                with suppress(requests.RequestException):
                    response = requests.get(f"{URL}?raw&wait=5m&index={index}", timeout=timeout)
                    index = response.headers["X-Consul-Index"]
                    seen.append(response.text)
                time.sleep(1)

        sim.process("watcher", watch, on=sim.clients[0])
        time.sleep(5)
        sim.random_faults("half_open", seconds=60)
        sim.kv["key"] = "new"
        sim.eventually("the new value", lambda: "new" in seen, within=10)

    simulate(partial(body, timeout=330), seeds=range(5), time_limit=100)
    with pytest.raises(SimulationFailed, match='"the new value" was still false'):
        simulate(partial(body, timeout=None), seeds=range(5))


@pytest.mark.consul_simulation(disabled_rules=["no back-off"])
@pytest.mark.parametrize(
    "inject", [lambda faults: faults.crash("c1"), lambda faults: faults.wire(actions.reset())]
)
def test_an_accepted_retry_storm_is_slowed(sim, inject):
    def seconds_for(retries):
        start = time.monotonic()
        for _ in range(retries):
            with pytest.raises(requests.ConnectionError):
                requests.get(URL)
        return time.monotonic() - start

    inject(sim.faults)
    assert seconds_for(101) < 1
    assert seconds_for(20) == pytest.approx(20 * 0.25, abs=0.1)
