# SPDX-License-Identifier: MIT
"""Locks on files, which the kernel would give to all simulated processes at once."""

import fcntl
import sqlite3
import time
from functools import partial

import pytest

from fake_consul import SimulationFailed, simulate

run = partial(simulate, servers=1, allow_inconclusive=True)


def test_a_record_lock_is_not_supported(tmp_path):
    def body(sim):
        file = open(tmp_path / "lock", "w")
        sim.process("a", lambda _: fcntl.lockf(file, fcntl.LOCK_EX), on=sim.servers[0])
        time.sleep(1)

    with pytest.raises(SimulationFailed, match="(?s)^Not supported.*file lock.*fake-consul exam"):
        run(body)


def start_writers(sim, path, begin):
    def main(process):
        with sqlite3.connect(path) as database:
            database.execute(begin)
            database.execute("insert into names values (?)", [process.name])
            time.sleep(1)

    sqlite3.connect(path).execute("create table names (name)")
    for name in "ab":
        sim.process(name, main, on=sim.servers[0])
        time.sleep(0.1)


@pytest.mark.consul_simulation(servers=1, allow_inconclusive=True)
@pytest.mark.parametrize("begin", ["select 1", "begin", "begin immediate"])
def test_an_sqlite_transaction_waits_for_another(sim, tmp_path, begin):
    start_writers(sim, tmp_path / "db", begin)
    time.sleep(2)
    assert list(sqlite3.connect(tmp_path / "db").execute("select * from names")) == [("a",), ("b",)]


def test_the_transaction_of_a_killed_process_is_not_supported(tmp_path):
    def body(sim):
        start_writers(sim, tmp_path / "db", "begin immediate")
        sim.faults.crash("a")
        time.sleep(10)

    with pytest.raises(SimulationFailed, match='^Not supported.*SQLite lock that the process "a"'):
        run(body)
