# SPDX-License-Identifier: MIT
"""A simulated Consul for tests.

    import fake_consul

    with fake_consul.start(servers=3) as sim:
        sim.kv["config/color"] = "blue"
        with sim.faults.crash("leader"):
            sim.wait_for_leader()
            assert sim.kv["config/color"] == b"blue"

With pytest, use the fixtures `consul_agent` and `consul_cluster`.
"""

from . import actions
from ._binary import find_binary
from .clock import Clock
from .errors import FakeConsulError, InconclusiveError
from .exams import ExamReport, exam
from .faults import Fault, Faults
from .journal import Journal, Request
from .kv import KV
from .simulation import Agent, FakeConsul, Instance, start

__all__ = [
    "Agent",
    "Clock",
    "ExamReport",
    "FakeConsul",
    "FakeConsulError",
    "Fault",
    "Faults",
    "InconclusiveError",
    "Journal",
    "Instance",
    "KV",
    "Request",
    "actions",
    "exam",
    "find_binary",
    "start",
]
