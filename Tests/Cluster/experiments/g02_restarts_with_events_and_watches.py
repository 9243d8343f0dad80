"""A client agent with a watch is killed 24 times, and misses an event each time."""
from cluster import *
CLUSTER = dict(servers=1, clients=2)
PROCESSES = True
SLACK = dict(got_missed_event=6, watch_at_once=5)


def run(c):
    called = os.path.join(c.folder, "called")
    watches = [{"type": "nodes", "args": ["touch", called]}]
    rounds = []
    for i in range(24):
        c.kill("c1")
        if os.path.exists(called):
            os.remove(called)
        c.must("s1", "event/fire/e%d" % i)
        sleep(2)
        c.start("c1", watches=watches)
        sleep(2)
        rounds.append((os.path.exists(called), [event["Name"] for event in c.get("c1", "event/list").list]))
    return dict(got_missed_event=float(sum("e%d" % i in names for i, (_, names) in enumerate(rounds))),
                watch_at_once=float(sum(at_once for at_once, _ in rounds)),
                _events=" | ".join(" ".join(names) for _, names in rounds))
