"""The leader's links take 200 ms each way. How many round trips do consistent reads and large values need?"""
from statistics import median
from cluster import *
CLUSTER, NETWORK = dict(clients=0), True
# Consul 1.7 has up to 128 requests in flight to each follower. Current releases have two, so a response takes longer.
SLACK = dict(consistent_read=0.4, small_write=0.5)


def run(c):
    leader, follower, _ = c.roles()
    c.slow(leader, 0.2)
    sleep(8)
    times = []
    for i in range(30):
        sleep(0.3 + i / 100)
        times.append(c.get(leader, "kv/small?consistent").took / 0.4)
    o = dict(consistent_read=median(times), _consistent_read_ms=400 * median(times))
    o["small_write"] = c.put(leader, "kv/small", "x").took / 0.4
    for name, pause in [("write_400k", 6), ("write_400k_again", 0), ("write_400k_later", 10)]:
        sleep(pause)
        o[name] = c.put(leader, "kv/" + name, "x" * 400_000).took / 0.4
    o["forwarded_read_400k"] = c.get(follower, "kv/write_400k").took / 0.4
    return o
