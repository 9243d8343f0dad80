"""A passing check with a session on it is registered again, in several ways, at an agent with a data directory."""
from cluster import *
CLUSTER = dict(servers=1)
PROCESSES = True


def run(c):
    tcp = {"TCP": c.http["s1"], "Interval": "1s"}

    def status(id):
        return next((check["Status"] for check in c.get("s1", "health/node/c1").list if check["CheckID"] == id), None)

    def lives(id, kind, body):
        c.must("c1", "agent/%s/register" % kind, body)
        if "TTL" in body:
            c.must("c1", "agent/check/pass/" + id)
        until(lambda: status(id) == "passing", 10)
        session = c.session("c1", Checks=[id])
        c.must("c1", "agent/%s/register" % kind, body)
        sleep(0.5)
        return [c.lives("s1", session), status(id)]
    return dict(probed=lives("a", "check", {"Name": "a", **tcp}),
                starts_passing=lives("b", "check", {"Name": "b", "Status": "passing", **tcp}),
                ttl=lives("c", "check", {"Name": "c", "TTL": "1h"}),
                in_service=lives("service:d", "service", {"Name": "d", "Check": tcp}),
                of_service=lives("e", "check", {"Name": "e", "ServiceID": "d", **tcp}))
