"""A firewall separates five client agents from the leader for four minutes. A follower gets one write a second."""
from cluster import *
CLUSTER, NETWORK, RUNS = dict(clients=5), True, 20


def run(c):
    leader, follower, _ = c.roles()
    c.cut([leader], c.names[3:])
    writes, states = [], []
    for _ in c.ticks(240):
        states.append(c.member(follower, leader))
        writes.append(c.send(follower, "kv/orders", "x"))
    c.sleep(30)
    errors = [write.result().said for write in writes if not write.result().ok]
    return dict(failed_writes=len(errors), leader_failed_s=states.count("failed"),
                leader_failures=list(zip(states, states[1:])).count(("alive", "failed")), _errors=sorted(set(errors)))
