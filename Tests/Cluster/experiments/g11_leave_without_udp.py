"""A firewall drops all UDP between five agents, and a client agent leaves. Does its node leave the catalog?"""
from cluster import *
CLUSTER, NETWORK, RUNS = dict(servers=1, clients=4), True, 20


def run(c):
    def serf_health():
        return [check["Status"] for check in c.get("s1", "health/node/c4").list]
    c.cut(*([name] for name in c.names), only="udp")
    c.sleep(10)
    c.send("c4", "agent/leave")
    states = [serf_health() for _ in c.ticks(80)]
    return dict(passing_s=states.count(["passing"]), becomes_critical=["critical"] in states,
                stays_in_catalog=states[-1] != [], _member=c.member("s1", "c4"))
