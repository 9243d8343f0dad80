"""A firewall cuts off one or two client agents. How long after the heal do all see all as alive?"""

from cluster import *

CONFIG = {"performance": {"raft_multiplier": 1}, "log_level": "debug"}
CLUSTER, NETWORK, RUNS = dict(clients=2, config=CONFIG), True, 40
CUTS = dict(one_for_20=(["c2"], 20), two_for_20=(["c1", "c2"], 20), one_for_35=(["c2"], 35))


def run(c):
    def alive():
        """Counts the pairs of agents in which the first sees the second as alive."""
        return sum(m["Status"] == 1 for name in c.names for m in c.get(name, "agent/members").list)

    def is_whole():
        return alive() == len(c.names) ** 2

    # Serf tries to reconnect every 30 s from its start, so agents that start together try together.
    began = c.now()
    for moment, name in sorted((c.random.uniform(0, 30), name) for name in c.names):
        c.sleep(began + moment - c.now())
        c.kill(name)
        c.start(name)
    if c.time_until(is_whole, 90) >= 90:
        raise RuntimeError("the agents did not rejoin")

    seen = {}
    for case in c.random.sample(list(CUTS), len(CUTS)):
        group, duration = CUTS[case]
        # The first 10 s let the gossip about the previous step end.
        c.sleep(10 + c.random.uniform(0, 30))
        c.cut(group, [name for name in c.names if name not in group])
        c.sleep(duration)
        seen[case + "_failed"] = len(c.names) ** 2 - alive()
        c.heal()
        seen[case + "_s"] = c.time_until(is_whole, 120)
    return dict(sorted(seen.items()))
