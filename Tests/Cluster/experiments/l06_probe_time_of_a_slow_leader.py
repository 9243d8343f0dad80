"""The leader's links take 300 ms each way for a minute. What does the metric of the probes' duration say?"""
from cluster import *
CLUSTER, NETWORK, RUNS = dict(clients=0, config=METRICS), True, 20
PROBES = "consul_memberlist_probeNode"


def run(c):
    def totals():
        return [sum(c.metric(follower, PROBES + suffix)) for suffix in ("_sum", "_count")]
    leader, follower, _ = c.roles()
    c.slow(leader, 0.3)
    before = totals()
    c.sleep(60)
    time, count = (b - a for a, b in zip(before, totals()))
    # Consul 1.7 has one series for the LAN and the WAN, and later releases have one for each.
    return dict(leader_median_ms=min(c.metric(leader, PROBES, 'quantile="0.5"')), follower_mean_ms=time / count)
