"""150 events are fired in a healthy cluster of eight agents. A few deliveries have to wait for a full state exchange."""
from cluster import *
CLUSTER = dict(servers=1, clients=7)
SLACK = dict(late=7)


def run(c):
    def missing(id):
        return sum(id not in [event["ID"] for event in c.get(name, "event/list?name=" + ids[id]).list] for name in c.names)

    def late(id):
        sleep(2)
        return missing(id)
    ids, counts = {}, []
    for i in range(150):
        id = c.must("s1", "event/fire/e%d" % i)["ID"]
        ids[id] = "e%d" % i
        counts.append(later(late, id))
        sleep(0.45)
    count = sum(f.result() for f in counts)
    complete = until(lambda: all(len(c.get(name, "event/list").list) == 150 for name in c.names), 70, every=1)
    return dict(late=float(count), some_are_late=count > 0, all_arrive=complete != "never")
