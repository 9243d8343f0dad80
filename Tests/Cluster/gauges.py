#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Prints every gauge of three servers and a client agent, through a five-minute outage and the recovery from it.

Each line has an agent, a series, and its values as SECONDS:VALUE. The outage begins at 0, and "-" is a missing series.
The agents are named after their roles before the outage. A simulation runs five times as fast.
"""
import argparse
import shutil
import tempfile
import time

from cluster import ACL, METRICS, ROOT, Processes, Simulation, later, request

OUTAGES = {
    "followers-killed": ("kill", ["follower1", "follower2"]),
    "leader-and-follower-killed": ("kill", ["leader", "follower2"]),
    "leader-killed": ("kill", ["leader"]),
    "leader-frozen": ("freeze", ["leader"]),
    "servers-killed": ("kill", ["leader", "follower1", "follower2"]),
    "primary-killed": ("kill", ["leader", "follower1", "follower2"]),       # with ACLs and a secondary datacenter
    "client-killed": ("kill", ["client"]),
    "client-left": ("leave", ["client"]),
}
START, RECOVERY, END, STEP = -20, 300, 420, 2


def scrape(c, agent):
    gauges, is_gauge = {}, False
    for line in c.get(agent, "agent/metrics?format=prometheus", timeout=5).raw.decode().splitlines():
        if line.startswith("#"):
            is_gauge = line.endswith(" gauge")
        elif is_gauge:
            series, _, value = line.rpartition(" ")
            gauges[series] = value
    return gauges


def measure(c, fault, roles):
    agents = dict(zip(["leader", "follower1", "follower2", "client", "secondary"], c.roles() + c.names[3:]))
    victims = [agents[role] for role in roles]
    c.service("c1", "web")
    c.must("c1", "kv/a", "x")
    c.session("c1", TTL="1h")
    c.get("c1", "catalog/services?cached")
    for path in ("kv/a", "kv/b", "health/service/web"):
        c.watch("c1", path)

    speed = 1 if c.real else 5
    if not c.real:
        assert request(c.control, "PUT", "/sim/v1/clock", {"rate": speed}).ok

    changes, zero = {role: {} for role in agents}, time.monotonic() - START / speed
    for second in range(START, END, STEP):
        time.sleep(max(0, zero + second / speed - time.monotonic()))
        for role, agent in agents.items():
            if agent in victims and 0 < second <= RECOVERY:
                continue
            gauges = scrape(c, agent)
            for series in {*gauges, *changes[role]}:
                values = changes[role].setdefault(series, [])
                if not values or values[-1][1] != gauges.get(series, "-"):
                    values.append((second, gauges.get(series, "-")))
        for agent in victims:
            if second == 0 and fault == "leave":
                later(c.put, agent, "agent/leave")
            elif second == 0:
                getattr(c, fault)(agent)
            elif second == RECOVERY:
                (c.thaw if fault == "freeze" else c.start)(agent)
    return changes


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("outage", choices=OUTAGES)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--real", action="store_true", help="the binary is a real Consul")
    parser.add_argument("--net", default="127.0.77", help="the first three bytes of the agents' loopback addresses")
    args = parser.parse_args()

    config = dict(METRICS)
    dc2 = (1, 0) if args.outage == "primary-killed" else None
    if dc2:
        tokens = {**ACL["acl"]["tokens"], "replication": ROOT}
        config.update(primary_datacenter="dc1", acl={**ACL["acl"], "enable_token_replication": True, "tokens": tokens})
    with tempfile.TemporaryDirectory() as folder:
        c = (Processes if args.real else Simulation)(shutil.which(args.binary), args.real, folder, dc2=dc2, config=config)
        try:
            c.open(("%s.%d" % (args.net, i) for i in range(1, 11)), 21700)
            c.settle()
            for role, gauges in measure(c, *OUTAGES[args.outage]).items():
                for series, values in sorted(gauges.items()):
                    print(role, series, *("%d:%s" % change for change in values))
        finally:
            c.close()


if __name__ == "__main__":
    main()
