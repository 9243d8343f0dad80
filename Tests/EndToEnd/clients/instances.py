# SPDX-License-Identifier: MIT
"""Checks which of five instances real load balancers call, and what they do when one crashes.

usage: instances.py BINARY

Needs Debian's packages haproxy and nginx, and grpcio.
"""

import collections
import functools
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from concurrent import futures

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import grpc
from simulated_cluster import PROCESS_TIMEOUT, Cluster, free_ports, wait_for

# `large` accepts DNS responses of any size. `web` has the default settings, and gets three of the
# five instances.
HAPROXY = """
resolvers consul
    nameserver consul {dns}
resolvers large
    nameserver consul {dns}
    accepted_payload_size 8192
defaults
    mode http
    timeout connect 1s
    timeout client 10s
    timeout server 10s
listen web
    bind 127.0.0.1:{web}
    server-template web 5 _web._tcp.service.consul resolvers consul init-addr none
listen large
    bind 127.0.0.1:{large}
    server-template web 5 _web._tcp.service.consul resolvers large init-addr none
"""
NGINX = """
daemon off;
pid nginx.pid;
events {{}}
http {{
    access_log off;
    resolver {dns};
    server {{
        listen 127.0.0.1:{port};
        location / {{
            set $web web.service.consul;
            proxy_pass http://$web:7380;
        }}
    }}
}}
"""


class Caller:
    """Makes calls continuously, and records which instance responded. Errors are numbers."""

    def __init__(self, call):
        self.call = call
        self.calls = []
        self.runs = True
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while self.runs:
            begin = time.monotonic()
            self.calls.append((begin, self.call()))
            time.sleep(0.01)

    def responses(self, since):
        """Returns the number of responses from each instance."""
        return collections.Counter(who for when, who in list(self.calls) if when >= since)

    def latest(self):
        return self.responses(time.monotonic() - 1.5)

    def errors(self, since):
        return [who for who in self.responses(since) if not isinstance(who, str)]

    def shares(self, since):
        responses = self.responses(since)
        return {
            who: round(100 * count / responses.total()) for who, count in sorted(responses.items())
        }

    def in_rotation(self, since):
        """Returns how many instances are in rotation: the usual number in six consecutive calls."""
        who = [who for when, who in list(self.calls) if when >= since]
        return statistics.median(len(set(who[index : index + 6])) for index in range(len(who) - 5))


def fetch(port):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=10) as response:
            return json.load(response)["instance"]
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return 0


class Shop:
    """A gRPC server. Its response identifies the connection that the call came through."""

    def __init__(self):
        self.server = grpc.server(futures.ThreadPoolExecutor(4))
        method = grpc.unary_unary_rpc_method_handler(lambda _, context: context.peer().encode())
        self.server.add_generic_rpc_handlers(
            [grpc.method_handlers_generic_handler("shop", {"Buy": method})]
        )
        self.port = self.server.add_insecure_port("127.0.0.1:0")
        self.server.start()


def grpc_client(dns):
    channel = grpc.insecure_channel(
        f"dns://{dns}/shop.service.consul:9000", [("grpc.lb_policy_name", "round_robin")]
    )
    buy = channel.unary_unary("/shop/Buy")

    def call():
        try:
            return buy(b"", timeout=10).decode()
        except grpc.RpcError as error:
            return error.code().value[0]

    return Caller(call)


def check(cluster, callers):
    haproxy, large, nginx, shop = callers.values()
    wait_for(
        "all have their instances",
        PROCESS_TIMEOUT,
        lambda: len(large.latest()) == 5 and len(nginx.latest()) >= 3 and len(shop.latest()) == 3,
    )

    begin = time.monotonic()
    wait_for("nginx has called each instance", 15, lambda: len(nginx.responses(begin)) == 5)
    time.sleep(2)
    for name, caller in callers.items():
        print(
            f"{name}: {caller.in_rotation(begin):g} of 5 at once; in percent {caller.shares(begin)}",
            flush=True,
        )

    assert large.in_rotation(begin) == 5 and max(large.shares(begin).values()) <= 25
    assert haproxy.in_rotation(begin) <= 3 and nginx.in_rotation(begin) <= 3
    assert max(shop.shares(begin).values()) <= 38

    death = time.monotonic()
    cluster.sim("crash", "web-2")
    for name in "shop-1", "shop-2", "shop-3":
        # gRPC calls at least one of them.
        cluster.sim("crash", name)
        time.sleep(2)
        if len(shop.latest()) < 3:
            break

    assert len(shop.latest()) == 2 and len(shop.errors(begin)) <= 1, shop.latest()
    wait_for("HAProxy has called the dead one in vain", 15, lambda: large.errors(death))
    cluster.sim("advance", "10s")

    alive = {"web-1", "web-3", "web-4", "web-5"}
    wait_for("HAProxy calls the others only", 15, lambda: set(large.latest()) == alive)
    assert not nginx.errors(begin), "nginx goes on to the next address"
    cluster.sim("heal")
    cluster.sim("advance", "20s")  # it starts, and its next health check passes
    wait_for("HAProxy calls all five again", 15, lambda: len(large.latest()) == 5)


def main(binary, folder):
    shop = Shop()
    with Cluster(
        binary,
        "-dns-port",
        "0",
        "-sim-instances",
        "web=5",
        "-hcl",
        f'simulation {{ instances "shop" {{ count = 5  port = 9000  forward = "127.0.0.1:{shop.port}" }} }}',
    ) as cluster:
        web, large, nginx = free_ports(3)
        (folder / "haproxy.cfg").write_text(HAPROXY.format(dns=cluster.dns, web=web, large=large))
        (folder / "nginx.conf").write_text(NGINX.format(dns=cluster.dns, port=nginx))

        balancers = [
            subprocess.Popen(
                command, stdout=(folder / "log").open("a"), stderr=subprocess.STDOUT, cwd=folder
            )
            for command in (
                ["haproxy", "-db", "-f", "haproxy.cfg"],
                ["nginx", "-p", ".", "-c", "nginx.conf", "-e", "log"],
            )
        ]
        try:
            callers = {"HAProxy": web, "HAProxy, large DNS responses": large, "nginx": nginx}
            callers = {
                name: Caller(functools.partial(fetch, port)) for name, port in callers.items()
            }
            callers["gRPC"] = grpc_client(cluster.dns)
            check(cluster, callers)
        except BaseException:
            print((folder / "log").read_text()[-3000:])
            raise
        finally:
            for balancer in balancers:
                balancer.terminate()
                balancer.wait()


with tempfile.TemporaryDirectory() as name:
    main(os.path.abspath(sys.argv[1]), pathlib.Path(name))
