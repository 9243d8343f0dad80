"""A client agent's links take 200 ms each way. How many round trips do values of several sizes need?"""
from cluster import *
CLUSTER, NETWORK = dict(servers=1), True
SIZES = (5, 30, 150, 400)
SLACK = {"%s_%dk%s" % (kind, size, again): 1 for kind in ("read", "write") for size in SIZES for again in ("", "_again")}


def run(c):
    o = {}
    for size in SIZES:
        c.must("s1", "kv/%d" % size, "x" * size * 1000)
    c.slow("c1", 0.2)
    for _ in range(20):                                  # TCP learns the new round-trip time
        c.get("c1", "kv/missing")
    for size in SIZES:
        for kind, call in dict(read=lambda: c.get("c1", "kv/%d" % size), write=lambda: c.put("c1", "kv/w", "x" * size * 1000)).items():
            sleep(6)
            for again in ("", "_again"):
                o["%s_%dk%s" % (kind, size, again)] = call().took / 0.4
    for pause in (1, 2):
        c.get("c1", "kv/400")
        sleep(pause)
        o["read_400k_after_%ds" % pause] = c.get("c1", "kv/400").took / 0.4
    sleep(6)
    large = later(c.get, "c1", "kv/400")
    sleep(0.1)
    o["small_read_behind_400k"] = c.get("c1", "kv/missing").took / 0.4
    large.result()
    for _ in range(15):
        c.get("c1", "kv/missing")
    o["read_400k_after_small_reads"] = c.get("c1", "kv/400").took / 0.4
    return o
