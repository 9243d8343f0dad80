# SPDX-License-Identifier: MIT
"""The situations of fixtures/situations.json, which the drivers of all languages share."""

import fcntl
import json
import os
import signal
import subprocess
import sys
import time
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import consul
import pytest

from fake_consul import InconclusiveError, SimulationFailed, simulate

SITUATIONS = json.loads((Path(__file__).parents[4] / "fixtures/situations.json").read_text())


def start(sim, main, index=0, **options):
    process = sim.process(f"app-{index}", main, on=sim.clients[index], **options)
    time.sleep(1)
    return process


def put(key, value):
    consul.Consul().kv.put(key, str(value))


def stored(sim, *keys):
    return [sim.committed.pair(key).value.decode() for key in keys]


def register(**check):
    consul.Consul().agent.service.register("app", check=check and {**check, "Interval": "1s"})


def is_passing(sim):
    return bool(sim.committed.instances("app", passing_only=True))


def register_until_stopped(process):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    register()
    try:
        signal.pause()
    finally:
        consul.Consul().agent.service.deregister("app")


def own_agent(sim):
    for index in (0, 1):
        start(sim, lambda p: put(p.name, consul.Consul().agent.self()["Config"]["NodeName"]), index)
    assert stored(sim, "app-0", "app-1") == ["c1", "c2"]


def http_check(sim):
    def main(process):
        register(HTTP="http://localhost:8000/")
        HTTPServer(("localhost", 8000), SimpleHTTPRequestHandler).serve_forever()

    start(sim, main)
    sim.eventually("passing", lambda: is_passing(sim), within=10)


def grpc_check(sim):
    start(sim, lambda _: register(GRPC="localhost:9000"))
    sim.eventually("passing", lambda: is_passing(sim), within=10)


def graceful_stop(sim):
    start(sim, register_until_stopped)
    assert is_passing(sim)
    sim.faults.restart("app-0", graceful=True, down=60)
    sim.eventually("deregistered", lambda: not is_passing(sim), within=5)


def kill(sim):
    process = start(sim, register_until_stopped)
    sim.faults.crash("app-0")
    time.sleep(5)
    assert is_passing(sim) and not process.is_running


def crash_loop(sim):
    start(sim, lambda _: register())
    start(sim, lambda _: os.environ["MISSING_SETTING"], 1, restart="always")
    time.sleep(30)


def system_clock(sim):
    def main(process):
        begin = time.time()
        time.sleep(60)
        put("elapsed", round(time.time() - begin))

    start(sim, main)
    time.sleep(60)
    assert stored(sim, "elapsed") == ["60"]


def environment(sim):
    def main(process):
        os.environ["NAME"] = process.name
        time.sleep(2)
        put(process.name, os.environ["NAME"])

    for index in (0, 1):
        start(sim, main, index)
    time.sleep(2)
    assert stored(sim, "app-0", "app-1") == ["app-0", "app-1"]


def global_variable(sim):
    Path("state.py").write_text("starts = 0")
    Path("app.py").write_text(
        "import consul, state; state.starts += 1; consul.Consul().kv.get('k')"
    )
    process = start(sim, "app.py")
    sim.faults.restart("app-0")
    time.sleep(2)
    assert process.observe("state", lambda state: state.starts) == 1


def file_lock(sim):
    def main(process):
        with open(process.folder / "lock", "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            signal.pause()

    start(sim, main)
    sim.faults.crash("app-0", lifetime=1)
    time.sleep(2)


def child_process(sim):
    start(sim, lambda _: subprocess.run(["true"]))


PROGRAMS = {
    "own-agent": own_agent,
    "http-check": http_check,
    "grpc-check": grpc_check,
    "graceful-stop": graceful_stop,
    "kill": kill,
    "crash-loop": crash_loop,
    "system-clock": system_clock,
    "environment": environment,
    "global": global_variable,
    "file-lock": file_lock,
    "child-process": child_process,
}


@pytest.mark.parametrize("situation", SITUATIONS, ids=lambda situation: situation["name"])
def test_a_situation_has_its_listed_outcome(situation, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    body, expected = PROGRAMS[situation["name"]], situation["python"]
    if expected["outcome"] == "reported":
        with pytest.raises((SimulationFailed, InconclusiveError)) as report:
            simulate(body, servers=1, clients=2)
        assert expected["says"] in str(report.value)
    else:
        assert expected["outcome"] == "simulated"
        simulate(body, servers=1, clients=2)
