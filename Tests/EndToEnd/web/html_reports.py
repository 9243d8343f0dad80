# SPDX-License-Identifier: MIT
"""Tests the HTML reports of scenarios and exams in a real browser.

usage: html_reports.py BINARY

Opens the report of a passing run, and of a failing run with hostile strings. Exits with status 1 if
a report is wrong or the browser reports an error. Skipped without Chromium.
"""

import html
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

PASSED, FAILED, INCONCLUSIVE = 0, 2, 3
HOSTILE = "</script><script>document.title = 'taken over'</script><img src=x onerror=alert(1)>"
FAILING = (
    """
summary = "%s"
servers = 3
load "orders" {
  writers = 5
  keys = "orders/"
}
step {
  at = "5s"
  crash = "all"
  for = "10s"
}
step {
  at = "1s"
  fail = "dns-fails"
}
expect { always = "leader elected" }
"""
    % HOSTILE
)
# The program's heartbeats get a 404, its reads time out in the outage, and it then forgets its setting.
OUTAGE = """
given { put = "color"  value = "blue" }
program "beat" { command = "while sleep 2; do curl -s -X PUT $CONSUL_HTTP_ADDR/v1/agent/check/pass/a; done" }
program "app" {
  command = "while sleep 1; do echo color=$(curl -sf -m 3 $CONSUL_HTTP_ADDR/v1/kv/color?raw); done"
}
program "watch" { command = "sleep 10; while sleep 1; do curl -s $CONSUL_HTTP_ADDR/v1/kv/color?index=999; done" }
probe "setting" { of = "app"  output = "color" }
step { at = "10s"  crash = "majority" }
duration = "40s"
expect { always = "value of setting = color=blue" }
"""
# It has no timeout.
POLLER = "while :; do curl -s $CONSUL_HTTP_ADDR/v1/kv/color; sleep 20; done"


def check(description, condition, *details):
    if not condition:
        sys.exit("HTML reports: check failed: %s %s" % (description, details))


def open_report(browser, folder, scenario, status, command=("scenario", "run"), program=()):
    """Returns the report's title, and its rendered texts by element ID, and those of all `figures`."""
    report = os.path.join(folder, "report.html")
    run = subprocess.run(
        [sys.argv[1], *command, scenario, "-report", report, *program],
        capture_output=True,
        text=True,
    )
    check(
        "%s exits with status %d" % (scenario, status),
        run.returncode == status,
        run.stdout,
        run.stderr,
    )

    # The sandbox doesn't work as root.
    shown = subprocess.run(
        [
            browser,
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--user-data-dir=" + os.path.join(folder, "profile"),
            "--enable-logging=stderr",
            "--dump-dom",
            "file://" + report,
        ],
        capture_output=True,
        text=True,
        timeout=60,
    )
    errors = [line for line in shown.stderr.splitlines() if "CONSOLE" in line]
    check("the browser's console is empty", not errors, errors)

    texts = re.findall(
        r'<(?:h1|p|ul|figure)[^>]* id="(\w+)"[^>]*>(.*?)</(?:h1|p|ul|figure)>',
        shown.stdout,
        re.DOTALL,
    )
    texts.append(("figures", " ".join(re.findall("<figure.*?</figure>", shown.stdout, re.DOTALL))))
    title = re.search("<title>(.*?)</title>", shown.stdout).group(1)
    return title, {name: html.unescape(re.sub("<[^>]*>", " ", text)) for name, text in texts}


def check_exams(browser, folder):
    exam, program = ("exam", "-only"), ("--", "sh", "-c", POLLER)
    # Only the diagram of a failed test case is open.
    for test_case, status, start, labels in (
        ("no-faults", PASSED, "PASS: 1 test case", []),
        (
            "frozen",
            FAILED,
            "FAIL: 1 bug (no timeout); 1 test case",
            ["pause", "replica-1", "slowest: ", "s3"],
        ),
        ("session-gone", INCONCLUSIVE, "INCONCLUSIVE: no test case applies", []),
    ):
        _, texts = open_report(browser, folder, test_case, status, exam, program)
        check("the exam's verdict is first", texts["verdict"].startswith(start), texts["verdict"])
        for text in labels:
            check("the diagram shows '%s'" % text, text in texts["figures"], texts["figures"])


def check_programs(browser, folder):
    """A report of two scenarios opens at the one that has failed."""
    path = os.path.join(folder, "exits.hcl")
    with open(path, "w") as file:
        file.write('program "app" { command = "echo up; sleep 10; echo oops; exit 1" }\n')
        file.write('probe "alive" { of = "app"  output = "up" }\n')

    _, texts = open_report(browser, folder, path, FAILED, ("scenario", "run", "leader-loss"))
    check("the report lists both", "leader-loss" in texts["scenarios"], texts["scenarios"])
    for text in ("Probes", "alive", "app-1 passes", "Programs", "down"):
        check("the diagram shows '%s'" % text, text in texts["diagram"], texts["diagram"])
    order = re.search(r"-7s .*up.* 3s .*oops.*unexpected exit", texts["output"], re.DOTALL)
    check("the output leads up to the violation", order, texts["output"])
    check("the events show the violation", "unexpected exit" in texts["events"], texts["events"])
    timeline = texts["timeline"]
    check("the timeline shows the exit", "app-1 exits with status 1" in timeline, timeline)


def check_failures(browser, folder):
    """The diagram draws each failure as one, and ends where the scenario does."""
    path, data = os.path.join(folder, "outage.hcl"), os.path.join(folder, "outage.json")
    with open(path, "w") as file:
        file.write(OUTAGE)

    _, texts = open_report(browser, folder, path, FAILED)
    for text in ("20 of 20 failed", '"color=" from app-1', "no leader for 30s", "after the end"):
        check("the diagram shows '%s'" % text, text in texts["diagram"], texts["diagram"])
    check("the probe's lane has its values", "passes" not in texts["diagram"], texts["diagram"])
    elections = texts["events"].count("becomes the leader")
    check("the election after the end is left out", elections == 1, texts["events"])

    subprocess.run([sys.argv[1], "scenario", "run", path, "-report", data], capture_output=True)
    with open(data) as file:
        run = json.load(file)
    slots = {load["name"]: load["slots"] for load in run["loads"]}
    in_outage = [(sent, failed) for at, sent, failed, _ in slots["app-1"] if at >= 10]
    check("no request succeeds in the outage", set(in_outage) == {(1, 1)}, in_outage)
    early = [sent for at, sent, _, _ in slots["watch-1"] if at < 10]
    check("a blocking query is only drawn at its failure", not any(early), slots["watch-1"])
    marks = [value["has_failed"] for value in run["probes"][0]["values"]]
    check("the wrong value is marked", marks == [False, True], run["probes"])


def check_command(browser, folder):
    """A comparison has a page for each value, with the output of its command."""
    command = ("-vary", "servers=3,5", "--", "sh", "-c", "echo oops$?; exit 1")
    _, texts = open_report(browser, folder, "leader-loss", FAILED, program=command)
    check("the report lists the values", "servers=5" in texts["scenarios"], texts["scenarios"])
    check("the report has the output", "oops0" in texts["output"], texts["output"])


def check_alerts(browser, folder):
    """The report has a chart of each alert, with the outage and the page."""
    path = os.path.join(folder, "rules.yml")
    with open(path, "w") as file:
        file.write("groups: [{name: a, rules: [{alert: Down, expr: up == 0, for: 30s}]}]")

    _, texts = open_report(
        browser, folder, path, PASSED, ("alerts", "test"), ("-only=dead-server",)
    )
    for text in ("up == 0", "threshold: 0", 'crash = "follower"', "firing from", "page at"):
        check("the chart shows '%s'" % text, text in texts["figures"], texts["figures"])


chromium = (
    shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
)
if not chromium:
    print("SKIPPED: Chromium is not installed")
    sys.exit()

with tempfile.TemporaryDirectory() as directory:
    title, texts = open_report(chromium, directory, "leader-loss", PASSED)
    check("the title has the result", title == "leader-loss: passed", title)
    check("the verdict is first", texts["verdict"].startswith("✓ PASS"), texts["verdict"])
    for text in ("crash leader", "no leader for", "candidate", "orders"):
        check("the diagram shows '%s'" % text, text in texts["diagram"], texts["diagram"])
    check("no fault is left to heal", "healed" not in texts["diagram"], texts["diagram"])

    _, texts = open_report(chromium, directory, "careless-deployment", PASSED)
    for text in ("Service instances", "web-1", "down", "Calls"):
        check("the diagram shows '%s'" % text, text in texts["diagram"], texts["diagram"])

    path = os.path.join(directory, "broken.hcl")
    with open(path, "w") as file:
        file.write(FAILING)

    title, texts = open_report(chromium, directory, path, FAILED)
    check("the title is ours", title.endswith("broken.hcl: failed"), title)

    verdict = texts["verdict"]
    check(
        "the verdict says when and what",
        verdict.startswith("✗ FAIL at 5s: always leader elected"),
        verdict,
    )
    check(
        "a named failure has its own lane",
        "dns-fails" in re.split(r"\s{2,}", texts["diagram"]),
        texts["diagram"],
    )
    check("hostile texts are only texts", texts["about"] == HOSTILE, texts["about"])

    if shutil.which("promtool"):
        check_alerts(chromium, directory)

    if tracing.is_permitted():
        check_exams(chromium, directory)
        check_programs(chromium, directory)
        check_failures(chromium, directory)
        check_command(chromium, directory)
    else:
        print("SKIPPED: the reports of programs, because tracing is impossible here")

print("HTML reports: passed")
