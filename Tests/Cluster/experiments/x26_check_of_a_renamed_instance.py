"""An instance with a check gets another service name under a blocking query. Then its check is deregistered."""
from cluster import *
CLUSTER = dict(servers=1, clients=0, config={"use_streaming_backend": False})


def run(c):
    c.external("s1", "web", "a")
    c.must("s1", "catalog/register", {"Node": "ext", "Address": "127.0.0.1", "Service": {"Service": "web", "ID": "b"},
                                      "Check": {"CheckID": "up", "Name": "up", "ServiceID": "b", "Status": "passing"}})
    index, query = c.block("s1", "health/service/web", 20)
    sleep(1)
    c.external("s1", "db", "b")
    sleep(2)
    o = dict(woken_by_new_name=query.done())
    c.must("s1", "catalog/deregister", {"Node": "ext", "CheckID": "up"})
    sleep(2)
    o["woken_by_check"] = query.done()
    return dict(o, instances=ids(query.result()), index=order(query.result().index, index))
