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


def results(report):
    """Returns the violations, the test cases that apply, and the baseline's number of requests."""
    with open(report) as file:
        test_cases = json.load(file)["test_cases"]

    violations = {
        (one["name"], finding["rule"])
        for one in test_cases
        for finding in one["findings"]
        # The real clients are not asked for their state.
        if finding["severity"] == "violation" and finding["rule"] != "forgets its state"
    }
    evaluated = {one["name"] for one in test_cases if one["verdict"] in ("passed", "failed")}
    return violations, evaluated, int(test_cases[0]["reason"].split()[0])


def compare(name, real, simulated):
    assert real[:2] == simulated[:2], f"{name}: {real}, and {simulated} when simulated"
    # HAProxy's query rate grows with the number of instances.
    assert 0.25 < real[2] / simulated[2] < 4, f"{name}: {real}, and {simulated} when simulated"
    print(f"simulated clients: the real and the simulated {name} agree: {real}, {simulated[2]}")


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
        compare(name, results(report), results(simulated))
