"""A server with 20 services in its configuration starts twice without data. In which order does it sync them?"""
from itertools import combinations
from cluster import *
NAMES = ["web%02d" % i for i in range(20)]
CLUSTER, RUNS = dict(servers=1, clients=0, config={"services": [{"name": name} for name in NAMES]}), 20


def run(c):
    def services():
        node = c.get("s1", "catalog/node/s1?stale").json or {}
        return {name: service for name, service in node.get("Services", {}).items() if name in NAMES}

    def synced():
        c.time_until(lambda: c.get("s1", "status/leader").json and len(services()) == 20, 60)
        known = services()
        return sorted(NAMES, key=lambda name: known[name]["CreateIndex"])
    first = synced()
    c.kill("s1")
    c.start("s1", wipe=True)
    second = synced()
    return dict(swapped_pairs_pct=100 * sum(a > b for a, b in combinations(first, 2)) / 190,
                same_place_twice=sum(a == b for a, b in zip(first, second)), _first=" ".join(name[3:] for name in first))
