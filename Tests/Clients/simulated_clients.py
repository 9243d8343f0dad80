# SPDX-License-Identifier: MIT
"""Checks that an exam has the same results for a simulated client as for the real one.

usage: simulated_clients.py BINARY TRAEFIK

Needs HAProxy.
"""

import json
import os
import subprocess
import sys
import tempfile

BINARY = os.path.abspath(sys.argv[1])
TRAEFIK = os.path.abspath(sys.argv[2])
TEST_CASES = "baseline,no-leader,frozen,slow-responses,dns-silence,dns-nxdomain"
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


def start_exam(name, folder, *arguments):
    report = os.path.join(folder, name + ".json")
    command = [BINARY, "exam", "-only", TEST_CASES, "-report", report, *arguments]
    return report, subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def findings(report):
    """Returns the verdict and the measured value for each test case and rule."""
    with open(report) as file:
        test_cases = json.load(file)["test_cases"]

    return {
        (one["name"], finding["rule"]): (
            "warning" if finding["warning"] else finding["verdict"],
            finding["value"],
        )
        for one in test_cases
        for finding in one["rule_results"]
        # The real clients are not asked for theirs.
        if finding["rule"] != "forgets its state"
        # Only by chance is a poll waiting for a slow response when the fault ends.
        and (one["name"], finding["rule"], finding["verdict"])
        != ("slow-responses", "no timeout", "passed")
    }


def compare(name, real, simulated):
    assert real.keys() == simulated.keys(), "%s: %s" % (
        name,
        sorted(real.keys() ^ simulated.keys()),
    )
    for key, (verdict, value) in real.items():
        assert verdict == simulated[key][0], "%s: %s is %s, and %s when simulated" % (
            name,
            key,
            verdict,
            simulated[key],
        )
        if key[1] in ("sends too many requests", "no back-off"):
            # HAProxy's query rate grows with the number of instances.
            assert 0.4 < value / simulated[key][1] < 2.5, "%s: %s is %s, and %s when simulated" % (
                name,
                key,
                value,
                simulated[key],
            )

    print(
        "simulated clients: the real and the simulated %s agree in %d findings" % (name, len(real))
    )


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
        "traefik": start_exam("traefik", folder, "--", "sh", "-c", traefik),
        "haproxy": start_exam("haproxy", folder, "--", "haproxy", "-db", "-f", config),
    }
    for name, (report, process) in exams.items():
        simulated, simulation = start_exam(name + "-simulated", folder, "-like", name)
        for exam in (process, simulation):
            exam.wait()
        compare(name, findings(report), findings(simulated))
