# SPDX-License-Identifier: MIT
"""Tests kombu, Celery's messaging library, with a queue in Consul's KV store.

usage: kombu_queue.py BINARY

Needs kombu and python-consul from PyPI.

A waiting consumer gets every message, in order. If a consumer cannot release its lock, the next one
must wait for the session to expire and the lock delay to pass. That takes 75 seconds, which the
test skips by advancing the clock.
"""

import json
import pathlib
import queue
import sys
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import kombu
from consul import ConsulException
from simulated_cluster import Cluster


def open_queue(cluster):
    """Returns a queue with its own connection, as if in another process."""
    return kombu.Connection(f"consul://{cluster.agents['c1']}/").SimpleQueue("orders")


def take(source, seconds):
    """Returns the next message, or None after the timeout."""
    try:
        message = source.get(timeout=seconds)
    except queue.Empty:
        return None
    message.ack()
    return message.payload


def delivers(cluster):
    producer = open_queue(cluster)
    consumer = open_queue(cluster)
    taken = []
    thread = threading.Thread(
        target=lambda: taken.extend(take(consumer, 15) for _ in range(5)), daemon=True
    )
    thread.start()
    time.sleep(0.5)
    for number in range(5):
        producer.put(number)

    thread.join(60)
    assert taken == [0, 1, 2, 3, 4], taken


def survives_a_lock(cluster):
    producer, first, second = (open_queue(cluster) for _ in range(3))
    cluster.sim(
        "wire",
        json.dumps(
            {
                "match": {"method": "DELETE", "path": "/v1/kv/kombu/orders.lock"},
                "count": 1,
                "action": {"respond": {"status": 500, "body": "No cluster leader"}},
            }
        ),
    )
    producer.put("lost")
    try:
        raise AssertionError(f"the lock was released: {take(first, 15)}")
    except ConsulException as error:
        assert "No cluster leader" in str(error), error

    producer.put("late")

    early = take(second, 2)
    assert early is None, f"the second consumer got {early} despite the lock"
    cluster.sim("advance", "80s")

    late = take(second, 15)
    assert late == "late", f"after the lock has expired: {late}"


with Cluster(sys.argv[1], "-sim-clients", "1") as running:
    delivers(running)
    survives_a_lock(running)

print("kombu: every message arrived, and a lock that was left behind expired")
