# SPDX-License-Identifier: MIT
"""Whole applications with two replicas, each correct and with a planted bug.

To save time, each test injects the fault that shows the bug. Set APPLICATION_SEEDS to a number to
let the search find it instead.
"""

import os
import sqlite3
import time
from functools import partial
from pathlib import Path

import prometheus_client
import pytest
import requests

from fake_consul import SimulationFailed, simulate

FOLDER = Path(__file__).parent / "applications"
SEEDS = range(int(os.getenv("APPLICATION_SEEDS", "0")))

# The processes must not see the registry of the test.
prometheus_client.Counter("requests", "The number of requests.")


def start(sim, script, **env):
    return [
        sim.process(f"app-{agent.name}", FOLDER / script, on=agent, env=env, restart="always")
        for agent in sim.clients
    ]


def leaders(processes):
    return [each for each in processes if each.observe("election", lambda m: m.is_leader())]


def outage(sim, inject):
    if SEEDS:
        return sim.random_faults(seconds=120)
    time.sleep(7)
    with inject():
        time.sleep(70)
    time.sleep(5)


def web_service(script, bug, sim):
    def serves_as_leader(process):
        return (
            process.is_running
            and requests.get(f"http://{process.agent.host}:8000").json()["leader"]
        )

    processes = start(sim, script, BUG=bug)
    sim.always("safe", lambda: len(leaders(processes)) <= 1)
    outage(sim, lambda: sim.faults.partition(leaders(processes)[0].agent.name))
    sim.eventually("a leader", lambda: any(map(serves_as_leader, leaders(processes))), within=120)


def cleaner(bug, sim):
    def restart_without_agent():
        sim.faults.restart("app-c1")
        return sim.faults.crash("c1")

    def ages():
        return [each.observe("cleaner", lambda m: m.backup_ages, None) for each in processes]

    sim.kv["retention"] = "30"
    processes = start(sim, "cleaner.py", BUG=bug)
    sim.always("safe", lambda: [] not in ages())
    outage(sim, restart_without_agent)
    sim.eventually("cleaned", lambda: ages() == [[1, 10]] * 2, within=120)


def billing(bug, sim):
    def terms():
        return [term for (term,) in database.execute("select term from bills order by rowid")]

    processes = start(sim, "billing.py", BUG=bug, DATABASE="sqlite:///../bills")
    database = sqlite3.connect(processes[0].folder.parent / "bills")
    database.execute("create table bills (term)")
    sim.always("safe", lambda: terms() == sorted(terms()))
    outage(sim, lambda: sim.faults.pause(leaders(processes)[0].name))
    count = len(terms())
    sim.eventually("another bill", lambda: len(terms()) > count, within=120)


@pytest.mark.parametrize(
    "body, bug",
    [
        pytest.param(partial(web_service, "flask_app.py"), "no lease", id="flask"),
        pytest.param(partial(web_service, "fastapi_app.py"), "no lease", id="fastapi"),
        (cleaner, "dangerous default"),
        (billing, "no fence"),
    ],
)
def test_an_application_fails_only_with_its_bug(body, bug):
    run = partial(simulate, clients=2, seeds=SEEDS or [1])
    print(run(partial(body, "")).summary)
    with pytest.raises(SimulationFailed, match='"safe" was violated') as failure:
        run(partial(body, bug))
    print(failure.value)
