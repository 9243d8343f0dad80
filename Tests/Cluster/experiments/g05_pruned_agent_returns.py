"""A failed client agent is pruned, and starts again a minute later."""
from cluster import *
CLUSTER = dict(servers=1, clients=4)


def run(c):
    def has_health():
        return any(check["CheckID"] == "serfHealth" for check in c.get("s1", "health/node/c1").list)
    c.service("c1", "web")
    c.kill("c1")
    until(lambda: c.member("s1", "c1") == "failed", 40)
    sleep(2)
    c.must("s1", "agent/force-leave/c1?prune=1")
    sleep(60)
    c.start("c1")
    sleep(6)
    o = dict(member=c.member("s1", "c1"), service=c.health("s1", "web"), has_health=has_health(),
             session=c.put("c1", "session/create").status)
    waited = until(has_health, 70)
    return dict(o, health_returns=waited != "never", _health_s=waited)
