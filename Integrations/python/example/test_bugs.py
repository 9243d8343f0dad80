# SPDX-License-Identifier: MIT
"""Checks that the test of the correct service finds each planted bug, and needs faults for it."""

import re

import bugs
import pytest
from test_service import CLIENTS, Replicas, check

import fake_consul

FAILURES = {
    bugs.NeverStepsDown: '"at most one leader" was violated',
    bugs.KeepsLostSession: '"a leader" was still false',
    bugs.SessionWithoutTTL: '"a leader" was still false',
    bugs.RegistersOnce: '"both are healthy" was still false',
    bugs.BlocksLoop: '"no blocked event loop" was violated',
    bugs.RetriesAtOnce: '"no retry storm" was violated',
    bugs.WatchTaskDies: r"the task started at bugs.py:\d+ raised",
    bugs.WatchWithoutTimeout: '"both have the new config" was still false',
}


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("bug", list(FAILURES))
def test_bug_is_found(bug, client):
    def simulate(seeds, with_faults):
        async def body(sim):
            await check(sim, Replicas(sim, bug, client), with_faults)

        fake_consul.simulate(body, servers=3, clients=2, seeds=seeds)

    with pytest.raises(fake_consul.SimulationFailed, match=FAILURES[bug]) as failure:
        simulate(range(200), with_faults=True)

    report = str(failure.value)
    print(report)
    assert "Reproduce it with" in report
    simulate([int(re.search(r'"seed":(\d+)', report)[1])], with_faults=False)
