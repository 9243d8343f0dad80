"""A server fires 300 events, 5 ms apart. In which order does the only client agent list them?"""
from itertools import combinations
from cluster import *
CLUSTER, RUNS = dict(servers=1), 20


def run(c):
    def listed():
        return [int(event["Name"][1:]) for event in c.get("c1", "event/list").list]
    for i, elapsed in enumerate(c.ticks(1.5, 0.005)):
        c.must("s1", "event/fire/e%03d" % i)
    if elapsed > 1.55:
        raise RuntimeError("the machine is too busy: the burst took %.1f s" % elapsed)
    c.sleep(0.5)
    early = listed()
    c.sleep(40)
    numbers = listed()                                   # the last 256 that have arrived
    pairs = list(combinations(numbers, 2))
    return dict(arrived_early=len(early), steps_back=sum(a > b for a, b in zip(numbers, numbers[1:])),
                swapped_pairs_pct=100 * sum(a > b for a, b in pairs) / len(pairs),
                _first=" ".join(map(str, early[:60])))
