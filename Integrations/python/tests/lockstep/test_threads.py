# SPDX-License-Identifier: MIT
"""Threads, and the locks, queues and pools that modules have created before the test."""

import logging
import os
import queue
import select
import socket
import subprocess
import sys
import threading
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from functools import partial

import consul
import pytest

from fake_consul import FakeConsulError, SimulationFailed, simulate

run = partial(simulate, servers=1, allow_inconclusive=True)
simulation = pytest.mark.consul_simulation(servers=1, allow_inconclusive=True)


class Guarded:
    shared = threading.RLock()

    def __init__(self):
        self.lock = threading.Lock()


class Slotted:
    __slots__ = ("lock",)
    __init__ = Guarded.__init__


def enclose(lock):
    return lambda: lock


LOCK, CONDITION, SEMAPHORE = threading.Lock(), threading.Condition(), threading.Semaphore()
GUARDED, SLOTTED = Guarded(), Slotted()
BY_NAME, ON_DEMAND = {"a": threading.Lock()}, defaultdict(threading.Lock)
POOL = ThreadPoolExecutor(1)


def start(target, *args):
    thread = threading.Thread(target=target, args=args)
    thread.start()
    return thread


def run_all(*targets):
    for thread in [start(target) for target in targets]:
        thread.join()


def report(body, **settings):
    with pytest.raises(SimulationFailed) as failure:
        run(body, **settings)
    return str(failure.value)


@simulation
def test_timers_and_joins_follow_virtual_time(sim):
    begin, fired = time.monotonic(), []
    timer = threading.Timer(600, lambda: fired.append(threading.get_ident()))
    timer.start()
    timer.join(100)
    assert timer.is_alive() and threading.enumerate() == [threading.main_thread(), timer]
    timer.join()
    assert (fired, timer.is_alive(), round(time.monotonic() - begin)) == ([timer.ident], False, 600)
    with pytest.raises(RuntimeError, match="only be started once"):
        timer.start()


@simulation
@pytest.mark.parametrize(
    "find",
    [
        lambda: LOCK,
        lambda: CONDITION,
        lambda: SEMAPHORE,
        lambda: Guarded.shared,
        lambda: GUARDED.lock,
        lambda: SLOTTED.lock,
        lambda: BY_NAME["a"],
        lambda: ON_DEMAND["a"],
        lambda lock=threading.Lock(): lock,
        enclose(threading.Lock()),
    ],
)
def test_a_lock_from_before_the_test_blocks_in_virtual_time(sim, find):
    def hold():
        find().acquire()
        time.sleep(100)
        find().release()

    begin = time.monotonic()
    run_all(hold, hold)
    assert round(time.monotonic() - begin) == 200


@simulation
@pytest.mark.parametrize("jobs", [queue.Queue(), queue.SimpleQueue()])
def test_a_queue_from_before_the_test_connects_processes(sim, jobs):
    sim.process("producer", lambda _: time.sleep(100) or jobs.put("job"), on=sim.servers[0])
    assert jobs.get() == "job"


@simulation
def test_a_killed_process_keeps_neither_a_modules_lock_nor_its_pool(sim):
    holders = []

    def hold():
        with LOCK:
            holders.append(os.getpid())
            time.sleep(1000)

    sim.process("worker", lambda _: POOL.submit(hold).result(), on=sim.servers[0])
    time.sleep(1)
    sim.faults.restart("worker")
    sim.eventually("a successor", lambda: len(set(holders)) == 2, within=10)


@simulation
def test_a_lock_of_the_test_is_shared_by_its_processes(sim):
    lock, results = threading.Lock(), []
    for name in "ab":
        sim.process(name, lambda _: results.append(lock.acquire(timeout=1)), on=sim.servers[0])
    time.sleep(2)
    assert results == [True, False]


@pytest.mark.parametrize("prepare", [lambda: None, lambda: time.sleep(1)])
def test_the_seed_switches_threads_at_locks(prepare):
    def body(outer, sim):
        counter = [0]

        def increment():
            prepare()
            with outer():
                with LOCK:
                    value = counter[0]
                with LOCK:
                    counter[0] = value + 1

        run_all(increment, increment, increment)
        assert counter == [3], "lost update"

    assert "lost update" in report(partial(body, threading.Lock), seeds=range(30))
    run(partial(body, lambda: GUARDED.lock), seeds=range(10))


def nest(first, second):
    with first:
        time.sleep(1)
        with second:
            pass


@pytest.mark.parametrize("pairs", [["ab", "ba"], ["aa"]])
def test_a_deadlock_is_reported_at_once_with_the_place_of_each_thread(pairs):
    def body(sim):
        for first, second in pairs:
            start(nest, ON_DEMAND[first], ON_DEMAND[second])
        time.sleep(100)

    message = report(body)
    assert "failed after 1." in message and "deadlock" in message
    place = f"waits at test_threads.py:{nest.__code__.co_firstlineno + 3}"
    assert message.count(place) == len(pairs)


@simulation
def test_a_lock_that_a_third_thread_releases_is_no_deadlock(sim):
    LOCK.acquire()
    threading.Timer(5, LOCK.release).start()
    run_all(LOCK.acquire)


@simulation
def test_a_pool_works_after_the_process_that_created_it_has_exited(sim):
    pools, results = {}, []

    def main(process):
        results.append(pools.setdefault("global", ThreadPoolExecutor()).submit(int).result())

    sim.process("worker", main, on=sim.servers[0], restart="always")
    time.sleep(1.5)
    assert results == [0, 0]


def test_an_exception_hook_does_not_hide_a_failed_test():
    def body(sim):
        threading.excepthook = lambda details: None
        run_all(lambda: pytest.fail("planted"))

    assert "planted" in report(body)


def test_a_wait_that_no_thread_can_end_is_a_deadlock():
    assert "deadlock" in report(lambda sim: run_all(queue.Queue().get), time_limit=10)


def test_an_exception_in_a_thread_fails_the_run_and_names_the_library():
    def body(sim):
        sim.faults.crash("s1")
        start(lambda: consul.Consul().kv.get("k"))
        time.sleep(1)

    message = report(body)
    assert "the thread started at test_threads.py" in message
    assert " > consul/std.py:" in message


@simulation
def test_a_program_can_handle_the_exceptions_of_its_threads(sim):
    errors = []
    threading.excepthook = lambda details: errors.append(details.exc_type)
    run_all(lambda: 1 / 0, sys.exit)
    assert errors == [ZeroDivisionError]


@simulation
def test_an_invariant_can_use_a_lock_that_a_thread_holds(sim):
    def is_true():
        with LOCK:
            return True

    sim.always("true", is_true)
    nest(LOCK, CONDITION)


def test_a_job_for_a_thread_from_before_the_test_is_rejected():
    has_started, condition = threading.Event(), threading.Condition()

    def wait():
        with condition:
            has_started.set()
            condition.wait()

    def notify(sim=None):
        with condition:
            condition.notify()

    thread = start(wait)
    has_started.wait()
    with condition:
        pass
    try:
        assert "a thread that was started before the test" in report(notify)
    finally:
        notify()
        thread.join()


@pytest.mark.parametrize("is_allowed", [False, True])
def test_a_thread_from_before_the_test_only_reaches_allowed_addresses(is_allowed):
    request, response = os.pipe(), os.pipe()

    def connect():
        os.read(request[0], 1)
        with suppress(PermissionError):
            socket.create_connection(server.getsockname()).close()
        os.write(response[1], b".")

    def body(sim):
        os.write(request[1], b".")
        os.read(response[0], 1)

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=connect, daemon=True).start()
        if is_allowed:
            run(body, allow_outside=[f"localhost:{server.getsockname()[1]}"])
        else:
            with pytest.raises(FakeConsulError, match="is from before the test"):
                run(body)
        assert bool(select.select([server], [], [], 0)[0]) == is_allowed


def threaded_program(sim):
    def write():
        with LOCK:
            value = f"{threading.current_thread().name} {threading.get_ident()} {os.getpid()}"
        logging.info(value)
        consul.Consul().kv.put("k", value)
        return value

    def main(process):
        for thread in {threading.Thread(target=write) for _ in range(3)}:
            thread.start()
        with ThreadPoolExecutor() as pool:
            for job in as_completed([pool.submit(write) for _ in range(3)]):
                consul.Consul().kv.put("done", job.result())

    sim.process("worker", main, on=sim.servers[0], restart="always")
    time.sleep(1.5)


def test_one_seed_of_a_threaded_program_gives_one_trace_in_100_runs():
    def traces(hash_seed):
        environment = {**os.environ, "PYTHONHASHSEED": str(hash_seed)}
        return subprocess.check_output([sys.executable, __file__], env=environment, text=True)

    with ThreadPoolExecutor(5) as pool:
        found = " ".join(pool.map(traces, range(5))).split()

    own = run(threaded_program, seeds=[1, 2]).traces
    assert found == [own[1]] * 100
    assert own[1] != own[2]


if __name__ == "__main__":
    for _ in range(20):
        print(run(threaded_program).traces[1], flush=True)
