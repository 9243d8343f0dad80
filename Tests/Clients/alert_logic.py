#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Tests Examples/alerts with a silent and a noisy twin of each, and docs/alerts/scenarios.

usage: alert_logic.py BINARY

Needs Debian's packages prometheus and prometheus-alertmanager.
"""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import tracing

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "Examples/alerts"
SCENARIOS = ROOT / "docs/alerts/scenarios"
BINARY = sys.argv[1]

# The scenario, the file to edit, the edit, and a part of the first expectation that must fail.
TWINS = [
    ("watch", "watch.hcl", '= "critical"', '= "warning"', "during loss"),
    ("watch", "watch.hcl", "`^c`", "`.`", "during restart"),
    ("rules", "rules.yml", "for: 1m", "for: 5m", "during loss"),
    ("rules", "rules.yml", "for: 1m", "for: 0s", "during restart"),
    ("prometheus", "rules.yml", "for: 1m", "for: 5m", "during loss"),
    ("prometheus", "rules.yml", "for: 1m", "for: 0s", "during restart"),
    ("prometheus", "alertmanager.yml", "[alertname]", "[alertname, node]", '"c3"'),
    ("prometheus", "alertmanager.yml", "equal: [node]", "equal: [check]", "InstanceDown"),
    ("prometheus", "alertmanager.yml", '/"}', '/", send_resolved: false}', "resolved"),
    ("monitor", "monitor.py", "== ALIVE", ">= ALIVE", "during loss"),
    ("monitor", "monitor.py", "PERIOD = 60", "PERIOD = 0", "during restart"),
]

# The scenarios that each rule file fails.
MISSES = {
    "docs/alerts/consul-alerts.yml": set(),
    "fixtures/alerts/deployment-guide.yml": {
        "page-critical-service",
        "page-dead-client",
        "page-dead-server",
        "page-lost-quorum",
        "page-token-without-rights",
    },
}

problems = []


def run(*arguments):
    result = subprocess.run([BINARY, *arguments, "-json"], text=True, capture_output=True)
    assert result.stdout, result.stderr
    return json.loads(result.stdout)


def expect(is_right, subject, report):
    line = f"{subject}: {report['verdict']}: {report['reason']}"
    print(line, flush=True)
    if not is_right:
        problems.append(line)


@contextlib.contextmanager
def copy_of_examples():
    with tempfile.TemporaryDirectory() as folder:
        yield shutil.copytree(EXAMPLES, pathlib.Path(folder, "alerts"))


def edit(file, old, new):
    assert old in file.read_text(), (file, old)
    file.write_text(file.read_text().replace(old, new))


def check_examples():
    for report in run("scenario", "run", EXAMPLES):
        expect(report["verdict"] == "passed", report["scenario"], report)

    for scenario, file, old, new, expectation in TWINS:
        with copy_of_examples() as folder:
            edit(folder / file, old, new)
            report = run("scenario", "run", folder / f"{scenario}.hcl")
        is_right = report["verdict"] == "failed" and expectation in report["reason"]
        expect(is_right, f"{scenario}.hcl with {new}", report)


def run_with_real_prometheus(rules):
    """Runs the ten scenarios with the programs of the example, and counts pages, not alerts."""
    setup = re.search(r"^receiver .*^}$", (EXAMPLES / "prometheus.hcl").read_text(), re.S | re.M)[0]
    token = re.search(r'token = (".*")', (SCENARIOS / "page-token-deleted.hcl").read_text())[1]
    settings = """
        telemetry { prometheus_retention_time = "1h"  disable_hostname = true }
        acl { tokens { initial_management = "root"  agent = "root" } }"""

    with copy_of_examples() as folder:
        shutil.copy(rules, folder / "rules.yml")
        edit(folder / "prometheus.yml", "params:", f"bearer_token: {token}\n    params:")
        edit(folder / "alertmanager.yml", "group_wait: 10s", "group_wait: 0s")
        files = []
        for scenario in sorted(SCENARIOS.glob("*.hcl")):
            text = scenario.read_text().replace('"alerts >', '"calls of pager containing firing >')
            aftermath = 'step { advance = "5m" }' if scenario.name.startswith("silence") else ""
            files.append(folder / scenario.name)
            files[-1].write_text("\n".join([text, 'token = "root"', setup, aftermath]))
        return run("scenario", "run", *files, "-hcl", settings)


def check_agreement(rules, misses):
    flags = ["-exporter", "-disable-hostname", "-scenario", SCENARIOS]
    for evaluator, reports in [
        ("promtool", run("alerts", "test", rules, *flags)),
        ("Prometheus", run_with_real_prometheus(rules)),
    ]:
        assert len(reports) == 10
        for report in reports:
            name = pathlib.Path(report["scenario"]).stem
            is_right = report["verdict"] == ("failed" if name in misses else "passed")
            expect(is_right, f"{rules.name} in {name}, with {evaluator}", report)


if not tracing.is_permitted():
    print("SKIPPED: the alert examples, because tracing is impossible here")
    sys.exit()

check_examples()
for path, missed in MISSES.items():
    check_agreement(ROOT / path, missed)
sys.exit("\n".join(problems) or None)
