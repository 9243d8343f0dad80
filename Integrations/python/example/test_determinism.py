# SPDX-License-Identifier: MIT
"""Checks that a seed repeats exactly, including every byte that the service sends."""

import logging
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import chain, cycle

from service import Service
from test_service import CLIENTS, Replicas, check

import fake_consul

SEED = 1
INTERPRETERS = 5
RUNS_PER_INTERPRETER = 20


def trace(seed):
    async def body(sim):
        clients = cycle(CLIENTS)  # The processes alternate between the clients.
        await check(sim, Replicas(sim, Service, lambda: next(clients)()))

    return fake_consul.simulate(body, servers=3, clients=2, seeds=[seed]).traces[seed]


def traces_in_new_interpreter(hash_seed):
    environment = {**os.environ, "PYTHONHASHSEED": str(hash_seed)}
    return subprocess.check_output([sys.executable, __file__], env=environment, text=True).split()


def test_one_seed_gives_one_trace():
    with ThreadPoolExecutor(INTERPRETERS) as pool:
        traces = list(chain.from_iterable(pool.map(traces_in_new_interpreter, range(INTERPRETERS))))

    assert len(traces) == INTERPRETERS * RUNS_PER_INTERPRETER
    assert set(traces) == {trace(SEED)}


def test_another_seed_gives_another_trace():
    assert trace(SEED) != trace(SEED + 1)


if __name__ == "__main__":
    logging.disable(logging.WARNING)
    for _ in range(RUNS_PER_INTERPRETER):
        print(trace(SEED))
