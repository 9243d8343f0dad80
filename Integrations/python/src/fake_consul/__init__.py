# SPDX-License-Identifier: MIT
"""A simulated Consul for tests.

    import fake_consul

    with fake_consul.start(servers=3) as sim:
        sim.kv["config/color"] = "blue"
        with sim.faults.crash("leader"):
            sim.wait_for_leader()
            assert sim.kv["config/color"] == b"blue"

With pytest, use the fixtures `consul_agent` and `consul_cluster`. To run your code in virtual
time under random faults, use the marker `consul_simulation`.

Each part has its own, shorter help:

    help(fake_consul.start)       the arguments of a cluster, and of the marker `fake_consul`
    help(fake_consul.FakeConsul)  addresses, tokens, services, locks and waits
    help(fake_consul.Faults)      all faults
    help(fake_consul.actions)     what a wire rule can do to a response
    help(fake_consul.Journal)     checks of your client's requests
"""

from . import actions
from ._agent import Agent
from ._binary import find_binary
from ._cluster import FakeConsul, Instance, start
from ._runner import SimulationReport, simulate
from ._simulated_process import Process
from ._simulation import Simulation
from .clock import Clock
from .committed import CommittedData, Pair, ServiceEntry, Session
from .errors import FakeConsulError, InconclusiveError, SimulationFailed
from .exams import ExamReport, exam, exam_async
from .faults import Fault, Faults
from .journal import Journal, Request
from .kv import KV

__all__ = [
    "Agent",
    "Clock",
    "CommittedData",
    "ExamReport",
    "FakeConsul",
    "FakeConsulError",
    "Fault",
    "Faults",
    "InconclusiveError",
    "Journal",
    "Instance",
    "KV",
    "Pair",
    "Process",
    "Request",
    "ServiceEntry",
    "Session",
    "Simulation",
    "SimulationFailed",
    "SimulationReport",
    "actions",
    "exam",
    "exam_async",
    "find_binary",
    "simulate",
    "start",
]
