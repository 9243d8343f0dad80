"""Which server does each of six client agents use in a new cluster? Only that server counts its stale reads."""
from cluster import *
CLUSTER, RUNS = dict(clients=6, config=METRICS), 20
# The real shares are uneven, and depend on how soon the agents join after each other.
SLACK = dict(clients_of_s1=1.5, clients_of_s2=1.5, clients_of_s3=1.5)


def run(c):
    def queries():
        return {server: sum(c.metric(server, "consul_rpc_query")) for server in c.servers}

    def server_of(client):
        before = queries()
        for _ in range(10):
            c.get(client, "catalog/nodes?stale")
        [server] = [server for server, count in queries().items() if count - before[server] >= 10]
        return server
    used = [server_of(client) for client in c.names[3:]]
    return dict({"clients_of_" + server: used.count(server) for server in c.servers}, _used=" ".join(used))
