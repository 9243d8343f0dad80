"""A firewall cuts off two of five servers and two of four client agents for a minute, so autopilot
forces the two servers to leave. Who still lists them as leaving, two minutes after the heal?"""

from cluster import *

CONFIG = {"performance": {"raft_multiplier": 1}, "log_level": "debug"}
CLUSTER, NETWORK, RUNS = dict(servers=5, clients=4, config=CONFIG), True, 40
LEAVING, LEFT, FAILED = 2, 3, 4


def run(c):
    def pairs(*statuses):
        """The pairs of agents in which the first lists the second with one of these statuses."""
        return {
            (name, member["Name"])
            for name in c.names
            for member in c.get(name, "agent/members").list
            if member["Status"] in statuses
        }

    minority = c.random.sample(c.roles()[1:], 2) + ["c3", "c4"]
    c.sleep(c.random.uniform(0, 30))
    c.cut(minority, [name for name in c.names if name not in minority])
    c.sleep(60)
    left = pairs(LEFT)
    c.heal()
    c.sleep(60)
    earlier = pairs(LEAVING)
    c.sleep(60)
    leaving = pairs(LEAVING)
    return dict(
        left_at_the_heal=len(left),
        leaving_after_60_s=len(earlier),
        leaving=len(leaving),
        leaving_at_the_majority=sum(observer not in minority for observer, _ in leaving),
        left_or_failed=len(pairs(LEFT, FAILED)),
        voters=sum(server["Voter"] for server in c.peers("c1")),
        _minority=" ".join(minority),
        _leaving=", ".join(f"{subject} at {observer}" for observer, subject in sorted(leaving)),
    )
