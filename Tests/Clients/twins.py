# SPDX-License-Identifier: MIT
"""Simulated clients behave as the real ones: an exam of each finds the same.

usage: twins.py BINARY TRAEFIK    Needs HAProxy.
"""

import json
import os
import subprocess
import sys
import tempfile

BINARY, TRAEFIK = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
TEST_CASES = "baseline,no-leader,frozen,slow,dns-silence,dns-unknown"
HAPROXY = """
resolvers consul
  nameserver dns "$CONSUL_DNS_ADDR"
defaults
  mode http
  timeout connect 1s
  timeout client 10s
  timeout server 10s
frontend front
  bind "127.0.0.1:$EXAM_PORT"
  stats enable
  stats uri /stats
backend web
  server-template web 5 _web._tcp.service.consul resolvers consul init-addr none
"""


def hold(name, folder, *arguments):
    report = os.path.join(folder, name + ".json")
    command = [BINARY, "exam", "-only", TEST_CASES, "-report", report, *arguments]
    return report, subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def findings(report):
    """Returns the verdict and the measured value for each test case and rule."""
    with open(report) as file:
        test_cases = json.load(file)["test_cases"]
    return {
        (one["name"], finding["rule"]): (finding["verdict"], finding["value"])
        for one in test_cases
        for finding in one["rule_results"]
        # The real clients are not asked for theirs.
        if finding["rule"] != "forgets its state"
    }


def compare(name, real, twin):
    assert real.keys() == twin.keys(), "%s: %s" % (name, sorted(real.keys() ^ twin.keys()))
    for key, (verdict, value) in real.items():
        assert verdict == twin[key][0], "%s: %s is %s, and %s for its twin" % (
            name,
            key,
            verdict,
            twin[key],
        )
        if key[1] in ("sends too many requests", "no back-off"):
            # HAProxy asks more the more instances there are.
            assert 0.4 < value / twin[key][1] < 2.5, "%s: %s is %s, and %s for its twin" % (
                name,
                key,
                value,
                twin[key],
            )
    print("twins: %s and its twin agree in %d findings" % (name, len(real)))


with tempfile.TemporaryDirectory() as folder:
    config = os.path.join(folder, "haproxy.cfg")
    with open(config, "w") as file:
        file.write(HAPROXY)
    traefik = " ".join(
        [
            "exec",
            TRAEFIK,
            "--providers.consulcatalog",
            "--providers.consulcatalog.endpoint.address=$CONSUL_HTTP_ADDR",
            "--entrypoints.web.address=:$EXAM_PORT",
        ]
    )
    exams = {
        "traefik": hold("traefik", folder, "--", "sh", "-c", traefik),
        "haproxy": hold("haproxy", folder, "--", "haproxy", "-db", "-f", config),
    }
    for name, (report, process) in exams.items():
        twin, simulation = hold(name + "-twin", folder, "-like", name)
        for exam in (process, simulation):
            exam.wait()
        compare(name, findings(report), findings(twin))
