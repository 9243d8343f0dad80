"""Eight client agents reach only the server for three minutes. Each has a session, which is replaced when it ends."""
from cluster import *
CLUSTER, NETWORK, RUNS = dict(servers=1, clients=8), True, 20


def run(c):
    clients = c.names[1:]
    sessions, ended = {name: c.session("s1", Node=name) for name in clients}, []
    c.cut(*([name] for name in clients))
    for _ in c.ticks(180):
        live = [session["ID"] for session in c.get("s1", "session/list").list]
        for name in clients:
            if sessions[name] not in live:
                if sessions[name]:
                    ended.append(name)
                # This fails while the node is critical.
                sessions[name] = (c.put("s1", "session/create", {"Node": name}).json or {}).get("ID")
    return dict(sessions_ended=len(ended), agents_hit=len(set(ended)))
