"""Three events are fired in a row at a server, 20 times for each pause between them, and listed at a client agent."""
from cluster import *
CLUSTER = dict(servers=1)
SLACK = dict(in_order_0ms=4, in_order_30ms=4, in_order_250ms=2)


def run(c):
    def order_of(name, pause):
        fired = []
        for _ in range(3):
            fired.append(c.must("s1", "event/fire/" + name)["ID"])
            sleep(pause / 1000)
        sleep(1.13)
        return "".join(str(fired.index(event["ID"])) for event in c.get("c1", "event/list?name=" + name).list)
    o = {}
    for pause in (0, 30, 250):
        orders = [order_of("e%03d-%02d" % (pause, i), pause) for i in range(20)]
        o.update({"in_order_%dms" % pause: float(orders.count("012")), "_orders_%dms" % pause: " ".join(orders)})
    return o
