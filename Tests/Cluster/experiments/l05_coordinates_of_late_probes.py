"""A client agent's links take 300 ms each way, so its probes are answered after probe_timeout. What do the coordinates say?"""
from cluster import *
CLUSTER, NETWORK = dict(servers=1, clients=2), True
SLACK = dict(before_ms=10, slow_ms=30, others_ms=20)


def run(c):
    sleep(40)
    o = dict(before_ms=c.rtt("s1", "c1"))
    c.slow("c1", 0.3)
    sleep(90)
    return dict(o, slow_ms=c.rtt("s1", "c1"), others_ms=c.rtt("s1", "c2"))
