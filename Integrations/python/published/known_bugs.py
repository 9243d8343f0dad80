# SPDX-License-Identifier: MIT
"""What the tests of docs/measurements/bugs-found.md have in common."""

import time

import pytest

from fake_consul import SimulationFailed


def finds(failure):
    """Runs a test twice: it must pass without faults, and fail like this with the default faults.

    The test's argument `two_minutes` is the function that lets the time pass, with or without them.
    """
    simulation = pytest.mark.consul_simulation(servers=3, clients=2)
    report = pytest.RaisesExc(SimulationFailed, match=f"(?s){failure}.*Reproduce it with")
    without_faults = pytest.param(
        lambda sim: time.sleep(120), id="no-faults", marks=simulation(seeds=range(2))
    )
    with_faults = pytest.param(
        lambda sim: sim.random_faults(seconds=120),
        id="default-faults",
        marks=[simulation(seeds=range(200)), pytest.mark.xfail(raises=report, strict=True)],
    )
    return pytest.mark.parametrize("two_minutes", [without_faults, with_faults])


def require_backoff(sim, caplog):
    """Counts logged errors, which is faster than waiting for the plugin's 100 retries."""

    def is_slow():
        last = caplog.records[-50:]
        return len(last) < 50 or last[-1].created - last[0].created > 1

    sim.always("fewer than 50 errors per second", is_slow)
