# SPDX-License-Identifier: MIT
"""Pipes, with which servers and thread pools wake up their main loops."""

import asyncio
import os
import select
import socket
import threading
import time
from multiprocessing.pool import ThreadPool

import pytest

from fake_consul import SimulationFailed, simulate

simulation = pytest.mark.consul_simulation(servers=1, allow_inconclusive=True)


def with_select(reader):
    with socket.create_server(("", 8000)) as server:
        assert select.select([server, reader], [], [], 1) == ([], [], [])
        assert select.select([server, reader], [], []) == ([reader], [], [])


def with_loop(reader):
    async def main():
        ready = asyncio.Event()
        asyncio.get_running_loop().add_reader(reader, ready.set)
        await ready.wait()

    asyncio.run(main())


@simulation
@pytest.mark.parametrize("wait", [with_select, with_loop, lambda reader: os.read(reader, 1)])
@pytest.mark.parametrize("wake", [lambda writer: os.write(writer, b"a"), os.close])
def test_a_pipe_blocks_in_virtual_time(sim, wait, wake):
    reader, writer = os.pipe()
    start = time.monotonic()
    threading.Timer(100, wake, [writer]).start()
    wait(os.dup(reader))
    assert round(time.monotonic() - start) == 100


@simulation
def test_a_pipe_can_be_nonblocking(sim):
    reader, writer = os.pipe()
    os.set_blocking(reader, False)
    assert select.select([reader], [writer], [], 1) == ([], [writer], [])
    with pytest.raises(BlockingIOError):
        os.read(reader, 1)


@simulation
def test_a_socket_can_be_used_by_its_descriptor(sim):
    first, second = socket.socketpair()
    threading.Timer(1, os.write, [first.fileno(), b"a"]).start()
    assert os.read(second.fileno(), 1) == b"a"


@simulation
def test_the_thread_pool_of_multiprocessing_works(sim):
    start = time.monotonic()
    with ThreadPool(2) as pool:
        pool.map(time.sleep, [50] * 4)
    assert round(time.monotonic() - start) == 100


def test_a_pipe_from_before_the_test_is_rejected():
    reader, writer = os.pipe()
    with open(reader), open(writer, "w"), pytest.raises(SimulationFailed, match="real socket"):
        simulate(lambda sim: select.select([reader], [], []))
