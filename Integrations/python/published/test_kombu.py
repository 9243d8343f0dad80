# SPDX-License-Identifier: MIT
import time
from contextlib import suppress

from known_bugs import finds
from kombu import Connection


@finds("a message is lost")
def test_queue_loses_no_message(sim, two_minutes):
    sent, received = set(), set()

    def with_queue(work):
        while True:
            with suppress(Exception):
                queue = Connection("consul://localhost").SimpleQueue("jobs")
                while True:
                    work(queue)
            time.sleep(5)

    def produce(queue):
        queue.put(number := time.time_ns())
        sent.add(number)
        time.sleep(10)

    def consume(queue):
        with suppress(queue.Empty):
            message = queue.get_nowait()
            received.add(message.payload)
            message.ack()
        time.sleep(5)

    sim.process("producer", lambda _: with_queue(produce), on=sim.clients[0])
    sim.process("consumer", lambda _: with_queue(consume), on=sim.clients[1])
    sim.eventually("the first message", lambda: len(received) > 0, within=30)
    two_minutes(sim)

    # Messages arrive in order.
    expected = set(sent)
    sim.eventually("a later message", lambda: max(received) > max(expected), within=1200)
    assert expected <= received, "a message is lost"
