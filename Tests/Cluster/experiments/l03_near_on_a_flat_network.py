"""Five agents with equal links each have an instance. Every 15 s, each asks for the nearest instances."""
from cluster import *
CLUSTER = dict(servers=1, clients=4)
SLACK = dict(own_first_pct=20, new_order_pct=25)


def run(c):
    for name in c.names:
        c.service(name, "web")
    sleep(45)
    orders, distances = [], []
    for _ in range(10):
        for name in c.names:
            orders.append((name, [e["Node"]["Node"] for e in c.get(name, "health/service/web?near=_agent").list]))
        distances += [c.rtt(a, b) for a in c.names for b in c.names if a < b]
        sleep(15)
    changes = [a != b for a, b in zip(orders, orders[len(c.names):])]
    return dict(own_first_pct=100 * sum(nodes[0] == name for name, nodes in orders) / len(orders),
                new_order_pct=100 * sum(changes) / len(changes), _least_ms=min(distances), _greatest_ms=max(distances))
