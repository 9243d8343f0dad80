"""An agent has eight watches, and allows twelve connections from an address. A local client opens eight more."""
from cluster import *
WATCHES = [{"type": "key", "key": "k%d" % i, "args": ["true"]} for i in range(8)]
CLUSTER = dict(servers=1, clients=0, config={"limits": {"http_max_conns_per_client": 12}, "watches": WATCHES})
PROCESSES = True


def run(c):
    sleep(6)
    index, queries = c.get("s1", "kv/other").index, []
    for _ in range(8):
        sleep(0.1)
        queries.append(c.block("s1", "kv/other", 3, index)[1])
    return dict(refused=sum(query.result().status != 404 for query in queries))
