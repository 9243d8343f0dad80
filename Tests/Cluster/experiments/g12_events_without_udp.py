"""A firewall drops all UDP between five agents, and the server fires 24 events. When do the client agents get them?"""
from statistics import median
from cluster import *
CLUSTER, NETWORK, RUNS = dict(servers=1, clients=4), True, 20


def run(c):
    c.cut(*([name] for name in c.names), only="udp")
    c.sleep(10)
    fired, delays = {}, {}
    for tick, elapsed in enumerate(c.ticks(150)):
        for name in c.names[1:]:
            for event in c.get(name, "event/list").list:
                delays.setdefault((name, event["ID"]), elapsed - fired[event["ID"]])
        if tick % 2 == 0 and len(fired) < 24:
            fired[c.must("s1", "event/fire/e%02d" % len(fired))["ID"]] = elapsed
        if len(delays) == 96:
            break
    # The delays are whole seconds, apart from the noise of real time.
    return dict(later_than_2s=96 - sum(round(delay) <= 2 for delay in delays.values()),
                median_delay_s=median(delays.values()), longest_delay_s=max(delays.values()), delivered=len(delays))
