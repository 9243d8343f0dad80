"""A failed client agent is pruned, and starts again at once at another address."""
from cluster import *
CLUSTER = dict(servers=1)
PROCESSES = True
SLACK = dict(member_s=25)


def run(c):
    c.service("c1", "web")
    c.kill("c1")
    until(lambda: c.member("s1", "c1") == "failed", 40)
    c.must("s1", "agent/force-leave/c1?prune=1")
    c.ip["c1"] = next(c.addresses)
    c.start("c1")
    t = now()
    sleep(12)
    o = dict(member=c.member("s1", "c1"), checks=sorted(check["CheckID"] for check in c.get("s1", "health/node/c1").list))
    return dict(o, member_s=until(lambda: c.member("s1", "c1") == "alive", 120, t))
