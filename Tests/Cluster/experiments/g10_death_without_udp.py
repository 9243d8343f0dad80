"""A firewall drops all UDP between five agents, and a client agent is killed. When do the others mark it as failed?"""
from cluster import *
CLUSTER, NETWORK, RUNS = dict(servers=1, clients=4), True, 20


def run(c):
    # Gossip can miss a join, and an agent never lists a member that it first hears of as dead.
    c.time_until(lambda: all(c.member(name, "c4") == "alive" for name in c.names), 90)
    c.cut(*([name] for name in c.names), only="udp")
    c.sleep(10)
    c.kill("c4")
    times = {}
    for elapsed in c.ticks(120, 0.5):
        times.update({name: elapsed for name in c.names[:4] if name not in times and c.member(name, "c4") == "failed"})
        if len(times) == 4:
            break
    return dict(failed_at_server_s=times.get("s1", 120), failed_everywhere_s=elapsed)
