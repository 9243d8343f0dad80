#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks that the simulated and a real Prometheus agree on which alerts fire, and on when.

usage: alerts_agreement.py BINARY PROMETHEUS [CONFIGURATION...]

The configurations are in fixtures/alerts/prometheus; the default is all, in parallel. PROMETHEUS
needs Consul discovery, which Debian's build lacks. Needs promtool on PATH. Takes two minutes.
"""

import concurrent.futures
import http.server
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster, free_ports, get, wait_for

ERROR = 1
binary, prometheus, *selected = sys.argv[1:]
fixtures = pathlib.Path(__file__).resolve().parents[3] / "fixtures/alerts/prometheus"
rules = fixtures / "rules.yml"

OUTAGE = 95
TELEMETRY = 'telemetry { prometheus_retention_time = "1h" disable_hostname = true }'
# For each configuration, the agents to crash, the number of targets, and an alert that must fire.
CASES = {
    "static": ("majority", 3, "NoLeader"),
    "discovery": ("leader", 3, "TargetGone"),
    "relabeling": ("leader", 3, "RenamedMetricGone"),
    "exporter": ("c2", 4, "NodeCritical"),
    "clients": ("c2", 5, "ClientDown"),
}


def start_network(cluster):
    """Returns an HTTP proxy that stands in for the hosts that the configurations name."""
    routes = {"exporter:9107": f"{cluster.sim_addr}/sim/v1/exporter/metrics?agent=c1"}
    hosts = ["consul-1", "consul-2", "consul-3", "app-1", "app-2"]
    for number, (node, host) in enumerate(zip(cluster.agents, hosts), start=1):
        for name in [host, f"127.0.0.{number}", f"{node}.node.consul"]:
            routes[f"{name}:8500"] = f"{cluster.agents[node]}/v1/agent/metrics?format=prometheus"

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            route = routes[urllib.parse.urlsplit(self.path).netloc]
            try:
                with urllib.request.urlopen(f"http://{route}", timeout=15) as response:
                    body = response.read()
            except OSError:
                return self.send_error(502)
            self.send_response(200)
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def observe(name, cluster, folder):
    """Returns the seconds after the crash at which each alert fires in a real Prometheus."""
    victim, target_count, _ = CASES[name]
    settings = (fixtures / f"{name}.yml").read_text()
    settings = settings.replace("localhost:8500", cluster.agents["c1"])
    proxy = f"- proxy_url: {start_network(cluster)}\n    job_name:"
    settings = settings.replace("- job_name:", proxy) + f'rule_files: ["{rules}"]\n'
    (folder / "prometheus.yml").write_text(settings)
    (port,) = free_ports(1)

    def query(expression):
        parameters = urllib.parse.urlencode({"query": expression})
        return get(f"http://127.0.0.1:{port}/api/v1/query?{parameters}")["data"]["result"]

    def is_healthy():
        return len(query("sum_over_time(up[5m]) >= 2")) == target_count and not query("ALERTS")

    process = subprocess.Popen(
        [
            prometheus,
            f"--config.file={folder}/prometheus.yml",
            f"--storage.tsdb.path={folder}/data",
            f"--web.listen-address=127.0.0.1:{port}",
            "--log.level=error",
        ]
    )
    try:
        wait_for(f"{name}: healthy targets and no alerts", 120, is_healthy)
        cluster.sim("crash", victim)
        crashed_at = time.time()
        time.sleep(OUTAGE)

        # Prometheus' own timestamps don't depend on how promptly this script runs.
        fired = {}
        for series in query('ALERTS{alertstate="firing"}[10m]'):
            for at, _ in series["values"]:
                if at > crashed_at:
                    fired.setdefault(series["metric"]["alertname"], []).append(at - crashed_at)
        return {alert: min(times) for alert, times in fired.items()}
    finally:
        process.terminate()
        process.wait()


def predict(name, folder):
    """Returns the earliest and the latest time of each alert that fires in a scenario."""
    scenario = folder / "crash.hcl"
    scenario.write_text(f"""
        clients = 2
        duration = "{OUTAGE}s"
        prometheus {{ rules = ["{rules}"]  config = "{fixtures / name}.yml" }}
        step {{ crash = "{CASES[name][0]}" }}
        expect {{ never = "alerts > 1000" }}
        """)
    command = [binary, "scenario", "run", scenario, "-json", "-hcl", TELEMETRY]
    command += ["-hcl", "performance { raft_multiplier = 1 }", "-instances", "web=2"]

    times = {}
    for seed in range(1, 11):
        result = subprocess.run([*command, f"-seed={seed}"], text=True, capture_output=True)
        assert result.returncode != ERROR, result.stderr
        first = {}
        for at, text in json.loads(result.stdout)["notifications"]:
            if text.startswith("firing: ") and 0 < at < OUTAGE:
                first.setdefault(re.match(r"firing: (\w+)", text)[1], at)
        for alert, at in first.items():
            times.setdefault(alert, []).append(at)
    return {alert: (min(found), max(found)) for alert, found in times.items()}


def compare(name):
    flags = ["-sim-clients", "2", "-sim-instances", "web=2", "-sim-seed", "1", "-hcl", TELEMETRY]
    with Cluster(binary, *flags) as cluster, tempfile.TemporaryDirectory() as folder:
        real = observe(name, cluster, pathlib.Path(folder))
        predicted = predict(name, pathlib.Path(folder))

    interval = int(re.search(r"_interval: (\d+)s", (fixtures / f"{name}.yml").read_text())[1])
    assert CASES[name][2] in real, f"{name}: only {real} fired"
    agreements = []
    for alert in sorted(predicted | real):
        at, span = real.get(alert), predicted.get(alert)
        if at is None or span is None:
            agreements.append(at is None and span is None)
        else:
            agreements.append(span[0] - 2 * interval <= at <= span[1] + 2 * interval)
        result = "ok" if agreements[-1] else "DIFFERENT"
        print(f"{name:11} {alert:18} {result}: real {at and round(at)}, simulated {span}")
    return all(agreements)


with concurrent.futures.ThreadPoolExecutor(len(CASES)) as pool:
    if not all(list(pool.map(compare, selected or CASES))):
        sys.exit("the simulated and the real Prometheus disagree")
