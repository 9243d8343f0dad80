#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Tests published alert rules, then has a real Prometheus and Alertmanager monitor a leader loss.

usage: alerts.py BINARY

Needs promtool, prometheus and an Alertmanager on PATH.
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import PROCESS_TIMEOUT, Cluster, free_ports, get, wait_for

root = pathlib.Path(__file__).resolve().parents[3]
binary = sys.argv[1]
PASSED, FAILED, INCONCLUSIVE = 0, 2, 3


def run(*arguments, status=PASSED):
    result = subprocess.run(
        [binary, "alerts", *map(str, arguments)], text=True, capture_output=True
    )
    print(
        f"$ fake-consul alerts {' '.join(map(str, arguments))}\n{result.stdout}{result.stderr}",
        flush=True,
    )
    assert result.returncode == status, f"exit status {result.returncode}"
    return result.stdout


def test_published_rules():
    rules = root / "fixtures/alerts"
    assert len(run("lint", rules / "deployment-guide.yml", status=FAILED).splitlines()) == 4
    scraped = ["-exporter", "-disable-hostname"]
    for name in ["awesome-prometheus-alerts", "consul-mixin", "consul-documentation"]:
        run("lint", rules / f"{name}.yml", *scraped)

    # No published file pages for every outage.
    for name in ["awesome-prometheus-alerts", "consul-mixin", "consul-documentation"]:
        run("test", rules / f"{name}.yml", *scraped, "-seed=1", status=FAILED)

    documented = root / "docs/alerts/consul-alerts.yml"
    run("lint", documented, "-prometheus", root / "docs/alerts/prometheus.yml", "-disable-hostname")
    run("test", documented, *scraped, "-severity=critical", "-seeds=8")


def test_own_files(folder):
    """Tests two rule files on a copy, with the real address of a node as the target."""
    files = {
        "site.json": '{"Nodes": [{"Node": "db", "Role": "server", "Address": "127.9.0.1"}, '
        '{"Node": "api", "Role": "client", "Address": "127.9.0.3"}, '
        '{"Node": "app", "Role": "client", "Address": "127.9.0.2"}]}',
        "site.yml": "scrape_configs: [{job_name: a, metrics_path: /v1/agent/metrics, "
        "static_configs: [{targets: ['127.9.0.2:8500']}]}]",
        "a.yml": "groups: [{name: a, rules: [{record: 'a:up', expr: min(up)}]}]",
        "b.yml": "groups: [{name: a, rules: [{alert: Down, expr: 'a:up == 0'}]}]",
        "no-telemetry.hcl": "performance { raft_multiplier = 1 }",
    }
    for name, text in files.items():
        (folder / name).write_text(text)

    command = ["test", folder / "a.yml", folder / "b.yml", "-prometheus", folder / "site.yml"]
    command += ["-from", folder / "site.json", "-only=dead-client", "-deadline=3m", "-seed=1"]
    assert "127.9.0.2:8500 = client agent app" in run(*command)
    run(*command, "-target", "127.9.0.2:8500=db", status=FAILED)
    run(*command, "-config-file", folder / "no-telemetry.hcl", status=INCONCLUSIVE)
    run(*command, "-config-file", folder / "no-telemetry.hcl", "-allow-inconclusive")


def monitor_cluster(cluster, folder):
    """Runs the setup of docs/alerts on free ports, with shorter `for` durations."""
    web, alertmanager = free_ports(2)
    places = dict(
        zip(["127.0.0.1:8500", "127.0.0.1:9500", "127.0.0.1:10500"], cluster.agents.values())
    )
    places |= {"127.0.0.1:8400": cluster.sim_addr, "127.0.0.1:9093": f"127.0.0.1:{alertmanager}"}
    settings = (
        (root / "docs/alerts/prometheus.yml").read_text().replace("_interval: 5s", "_interval: 1s")
    )
    for old, new in places.items():
        assert old in settings, old
        settings = settings.replace(f'"{old}"', f'"{new}"')

    (folder / "prometheus.yml").write_text(settings)

    rules = (root / "docs/alerts/consul-alerts.yml").read_text()
    (folder / "consul-alerts.yml").write_text(rules.replace("for: 30s", "for: 5s"))

    programs = []

    def start(*arguments):
        log = open(folder / f"{len(programs)}.log", "w")
        programs.append(subprocess.Popen(arguments, stdout=log, stderr=log))

    def all_up():
        targets = get(f"http://127.0.0.1:{web}/api/v1/targets")["data"]["activeTargets"]
        return len(targets) == 4 and all(target["health"] == "up" for target in targets)

    def arrived():
        alerts = get(f"http://127.0.0.1:{alertmanager}/api/v2/alerts")
        return [alert for alert in alerts if alert["labels"]["alertname"] == "ConsulAgentDown"]

    try:
        start(
            "prometheus",
            f"--config.file={folder}/prometheus.yml",
            f"--storage.tsdb.path={folder}/prometheus",
            f"--web.listen-address=127.0.0.1:{web}",
        )
        start(
            shutil.which("alertmanager") or "prometheus-alertmanager",
            f"--config.file={root}/docs/alerts/alertmanager.yml",
            f"--storage.path={folder}/alertmanager",
            f"--web.listen-address=127.0.0.1:{alertmanager}",
            "--cluster.listen-address=",
        )
        wait_for("scrapes of all agents and the exporter", PROCESS_TIMEOUT, all_up)
        cluster.sim("crash", "leader")

        begin = time.monotonic()
        alert = wait_for("an alert in Alertmanager", 90, arrived)[0]
        print(
            f"After {time.monotonic() - begin:.0f} s, Alertmanager has: {alert['annotations']['summary']}"
        )
    finally:
        for program in programs:
            program.terminate()
        for program in programs:
            program.wait(PROCESS_TIMEOUT)


test_published_rules()
with tempfile.TemporaryDirectory() as name:
    test_own_files(pathlib.Path(name))

telemetry = 'telemetry { prometheus_retention_time = "1h" disable_hostname = true }'
with Cluster(binary, "-hcl", telemetry) as cluster, tempfile.TemporaryDirectory() as name:
    monitor_cluster(cluster, pathlib.Path(name))
