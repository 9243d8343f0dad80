#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Tests Examples/alerts with a silent and a noisy twin of each, and checks that
`alerts test` gives the same table for rule files as for the real Prometheus with Alertmanager.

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

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

ROOT = pathlib.Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "Examples/alerts"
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

# The outages that each rule file fails.
MISSES = {
    "docs/alerts/consul-alerts.yml": set(),
    "fixtures/alerts/deployment-guide.yml": {
        "critical-service",
        "dead-client",
        "dead-server",
        "lost-quorum",
        "token-without-rights",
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
    """In the copy, the pipeline has the rules in rules.yml, and the default group_wait."""
    with tempfile.TemporaryDirectory() as folder:
        copy = shutil.copytree(EXAMPLES, pathlib.Path(folder, "alerts"))
        edit(copy / "pipeline/prometheus.yml", "../../docs/alerts/consul-alerts.yml", "rules.yml")
        edit(copy / "pipeline/alertmanager.yml", "group_wait: 20s", "group_wait: 30s")
        yield copy


def edit(file, old, new):
    assert old in file.read_text(), (file, old)
    file.write_text(file.read_text().replace(old, new))


def check_examples():
    for report in run("scenario", "run", EXAMPLES, "-seed=1"):
        expect(report["verdict"] == "passed", report["scenario"], report)

    for scenario, file, old, new, expectation in TWINS:
        with copy_of_examples() as folder:
            edit(folder / file, old, new)
            report = run("scenario", "run", folder / f"{scenario}.hcl", "-seed=1")
        is_right = report["verdict"] == "failed" and expectation in report["reason"]
        expect(is_right, f"{scenario}.hcl with {new}", report)


def check_agreement(rules, misses):
    flags = ["-exporter", "-disable-hostname", "-severity=critical"]
    simulated = run("alerts", "test", rules, *flags)["outages"]
    assert len(simulated) == 11
    for ours in simulated:
        verdict = "failed" if ours["outage"] in misses else "passed"
        expect(ours["verdict"] == verdict, f"{rules.name} in {ours['outage']}, with promtool", ours)

    with copy_of_examples() as folder:
        shutil.copy(rules, folder / "rules.yml")
        real = run("alerts", "test", folder / "pipeline/monitor.hcl", "-seed=1")["outages"]

    assert len(real) == 11
    for theirs in real:
        ours = next(row for row in simulated if row["outage"] == theirs["outage"])
        subject = f"{rules.name} in {ours['outage']}"

        # The rule files' run has only the critical alerts, which the pipeline sends to PagerDuty.
        pages = theirs["runs"][0]["pages"]
        is_right = theirs["verdict"] == ours["verdict"]
        is_right &= alerts(pages[:1]) <= alerts(all_pages(ours))
        is_right &= all(page["receiver"] == "pagerduty" for page in pages)
        is_right &= ours["reason"].startswith("late") == theirs["reason"].startswith("late")
        expect(is_right, f"{subject}, with Prometheus", theirs)


def check_report_of_real_prometheus():
    rules = {
        "ServerDown": 'up{job="consul"} == 0',
        "Expiry": "consul_agent_tls_cert_expiry < 14 * 86400",
        "NotSimulated": "consul_serf_snapshot_compact > 0",
    }
    with copy_of_examples() as folder:
        write_rules(folder, [{"alert": name, "expr": query} for name, query in rules.items()])
        flags = [
            "-only=dead-server",
            "-seed=1",
            "-allow-inconclusive",
            "-report",
            folder / "a.html",
        ]
        text = subprocess.check_output(
            [BINARY, "alerts", "test", folder / "pipeline/monitor.hcl", *flags], text=True
        )
        html = (folder / "a.html").read_text()
        silence = run(
            "alerts", "test", folder / "pipeline/monitor.hcl", "-only=election", "-seed=1"
        )

    _, row = silence["outages"]
    is_right = row["verdict"] == "inconclusive" and "NotSimulated" in row["reason"]
    expect(is_right, "silence beside a metric that is not simulated", row)
    assert re.search(r"never fired:\n  Expiry\n  NotSimulated +Consul has", text), text
    chart, _ = json.JSONDecoder().raw_decode(html, html.index('{"alert":"ServerDown"'))
    assert 60 < chart["firing"][0][0] < chart["pages"][0], chart
    assert {value for _, value in chart["curves"][0]["points"]} == {0, 1}, chart


def check_slow_rules_in_real_prometheus():
    for outage, rule, result in [
        ("dead-server", {"expr": 'avg_over_time(up{job="consul"}[10m]) < 0.7'}, "failed: late: "),
        ("dead-server", {"expr": 'up{job="consul"} == 0', "for": "10m"}, "failed: late: "),
        (
            "election",
            {"expr": "sum(increase(consul_raft_state_leader[10m])) > 0", "for": "8m"},
            "failed: Slow ",
        ),
        # The healthy cluster reaches this number of scrapes, but only in a full range.
        (
            "healthy cluster",
            {"expr": 'increase(consul_api_http_count{path="v1_agent_metrics"}[20m]) > 70'},
            "failed: Slow",
        ),
    ]:
        with copy_of_examples() as folder:
            write_rules(folder, [{"alert": "Slow", **rule}])
            monitor = folder / "pipeline/monitor.hcl"
            row = run("alerts", "test", monitor, f"-only={outage}", "-seed=1")["outages"][-1]
        is_right = f"{row['verdict']}: {row['reason']}".startswith(result)
        expect(is_right, f"{rule} in {outage}", row)


def check_warning_of_a_range_beyond_the_warm_up():
    with copy_of_examples() as folder:
        write_rules(
            folder, [{"alert": "Slow", "expr": 'avg_over_time(up{job="consul"}[6h]) < 0.9'}]
        )
        flags = ["-only=dead-server", "-seed=1", "-warm-up=1m"]
        command = [BINARY, "alerts", "test", folder / "pipeline/monitor.hcl", *flags]
        text = subprocess.run(command, text=True, capture_output=True).stdout
    assert "pass -warm-up 6h" in " ".join(text.split()), text


def check_pipeline():
    report = run("alerts", "test", EXAMPLES / "pipeline/monitor.hcl", "-seed=1")
    expect(report["verdict"] == "passed", "the pipeline", report)
    for row in report["outages"]:
        # That leaves a scrape interval and an evaluation interval until the deadline.
        is_early = all(page["after"] <= 90 for page in row["runs"][0]["pages"][:1])
        expect(is_early, f"the pipeline in {row['outage']}", row)


def check_who_was_told():
    """A script starts this Prometheus, so only the flag says that there is one."""
    inhibition = "inhibit_rules: [{source_matchers: [alertname = Always]}]\nreceivers:"
    rules = [{"alert": "Down", "expr": 'up{job="consul"} == 0'}]
    for old, new, others, text in [
        ("severity = warning", "severity = critical", [], r"; Down .* went to slack after \d+s"),
        (
            "severity = warning",
            "alertname = Down",
            [{"alert": "Watchdog", "expr": "vector(1)"}],
            r"; Down .* went to slack after \d+s",
        ),
        (
            "receivers:",
            inhibition,
            [{"alert": "Always", "expr": "vector(1)"}],
            r'm; Down{instance="consul-\d.example.test:8500"} fired, but reached nobody',
        ),
    ]:
        with copy_of_examples() as folder:
            write_rules(folder, rules + others)
            pipeline = folder / "pipeline"
            edit(pipeline / "alertmanager.yml", old, new)
            always = "  routes:\n    - {matchers: [alertname = Always], receiver: slack}"
            edit(pipeline / "alertmanager.yml", "  routes:", always)
            (pipeline / "start.sh").write_text('exec prometheus "$@"')
            edit(pipeline / "monitor.hcl", '"prometheus --', '"sh start.sh --')
            flags = ["-only=dead-server", "-seed=1", "-warm-up=1m"]
            flags.append(f"-prometheus={pipeline / 'prometheus.yml'}")
            _, row = run("alerts", "test", pipeline / "monitor.hcl", *flags)["outages"]
        is_right = row["verdict"] == "failed" and re.search(text, row["reason"])
        expect(is_right, "a missing page", row)


def check_broken_configurations():
    for name in ["prometheus", "alertmanager"]:
        with copy_of_examples() as folder:
            (folder / f"pipeline/{name}.yml").write_text("misspelled: true")
            flags = ["-only=election", "-seed=1"]
            command = [BINARY, "alerts", "test", folder / "pipeline/monitor.hcl", *flags]
            result = subprocess.run(command, text=True, capture_output=True)
        assert result.returncode == 1, result
        assert re.search(f"{name}-1 could not start: .*misspelled", result.stderr), result


def write_rules(folder, rules):
    group = [{**rule, "labels": {"severity": "critical"}} for rule in rules]
    (folder / "rules.yml").write_text(json.dumps({"groups": [{"name": "a", "rules": group}]}))


def all_pages(outage):
    return [page for run in outage["runs"] for page in run["pages"]]


def alerts(pages):
    return {page["name"].split("{")[0].split(" ")[0] for page in pages}


if not tracing.is_permitted():
    print("SKIPPED: the alert examples, because tracing is impossible here")
    sys.exit()

check_examples()
check_pipeline()
check_who_was_told()
check_broken_configurations()
check_report_of_real_prometheus()
check_slow_rules_in_real_prometheus()
check_warning_of_a_range_beyond_the_warm_up()
for path, missed in MISSES.items():
    check_agreement(ROOT / path, missed)
sys.exit("\n".join(problems) or None)
