# SPDX-License-Identifier: MIT
"""Checks the exam's verdicts on real programs, and on those in exam_imitations.py.

usage: exam_verdicts.py BINARY [NAME...]

A NAME selects a case. HAProxy, Traefik, Terraform and the real Consul must be on the PATH, or
their cases are skipped.
"""

import dataclasses
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Collection
from xml.etree import ElementTree

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing
from proxies import HAPROXY_CONFIGURATION, HAPROXY_STATE, TRAEFIK, TRAEFIK_STATE

if len(sys.argv) < 2:
    sys.exit(__doc__)

BINARY = os.path.abspath(sys.argv[1])
IMITATIONS = pathlib.Path(__file__).resolve().with_name("exam_imitations.py")
IMITATE = shlex.join([sys.executable, "-S", str(IMITATIONS)])
PASS, ERROR, FAIL, INCONCLUSIVE = range(4)
# This only ends an exam that hangs.
TIMEOUT_SECONDS = 1800


@dataclasses.dataclass
class Case:
    name: str
    test_cases: str
    status: int
    # The rules that must be violated, and those that the same flaw may violate as well.
    rules: Collection[str] = ()
    related_rules: Collection[str] = ()

    # The default is the imitation with the name of the case.
    command: str = ""
    # The real program that the command needs.
    tool: str = ""
    state: str = "$TMPDIR/state"
    keys: dict = dataclasses.field(default_factory=dict)
    flags: str = ""
    # The faults of a schedule that runs in place of test cases.
    faults: Collection[dict] = ()

    # A text for each of some fields of the JSON report, texts that the whole report must not
    # contain, and texts in the exam's output.
    reported: dict = dataclasses.field(default_factory=dict)
    not_reported: Collection[str] = ()
    printed: Collection[str] = ()
    # The test cases that must be skipped. In an exam that passes, no other may be.
    skipped: Collection[str] = ()

    # The exam gets SIGTERM when it prints this text.
    interrupt_at: str = ""
    # Whether a second exam must pass with the first report as its baseline.
    checks_baseline: bool = False


LONG_HOLDS = """\
  hold timeout 1d
  hold refused 1d
  hold other 1d
  hold nx 1d
"""
TERRAFORM_CONFIGURATION = """\
terraform {
  backend "consul" { path = "tf/app" }
}
resource "terraform_data" "slow" {
  provisioner "local-exec" { command = "sleep 60" }
}
"""
# The files in each exam's working directory.
FILES = {
    "default.cfg": HAPROXY_CONFIGURATION,
    "long-holds.cfg": HAPROXY_CONFIGURATION + LONG_HOLDS,
    "main.tf": TERRAFORM_CONFIGURATION,
}

TRAEFIK_KEY = "traefik/http/services/s/loadbalancer/servers/0/url"
TERRAFORM = "cp main.tf $TMPDIR && cd $TMPDIR && terraform init && terraform apply -auto-approve"
GREETING = {"app/greeting": "hello"}
SETTINGS = {"config/orders/greeting": "hello", "config/orders/limit": "10"}
FOLLOWS_WEB = {"learned": "follows the instances of web"}

CASES = [
    # Real programs, with their raw status pages
    Case(
        "haproxy",
        "frozen,dns-silence",
        FAIL,
        {"forgets its state"},
        tool="haproxy",
        command="haproxy -db -f default.cfg",
        state=HAPROXY_STATE,
        reported=FOLLOWS_WEB,
        printed=["has no server available"],
    ),
    Case(
        "haproxy-long-holds",
        "frozen,dns-silence,deployment",
        PASS,
        tool="haproxy",
        command="haproxy -db -f long-holds.cfg",
        state=HAPROXY_STATE,
        reported=FOLLOWS_WEB,
    ),
    Case(
        "haproxy-traffic",
        "returned-instance,deployment",
        PASS,
        tool="haproxy",
        command="haproxy -db -f long-holds.cfg",
        state="",
        flags="-traffic http://localhost:8080/",
    ),
    Case(
        "traefik-catalog",
        "no-faults,one-service,starts-empty,no-address",
        FAIL,
        {"stops at one failure"},
        tool="traefik",
        command=f"{TRAEFIK} --providers.consulcatalog",
        state=TRAEFIK_STATE,
        reported=FOLLOWS_WEB,
    ),
    Case(
        "traefik-kv",
        "no-faults,index-goes-back",
        PASS,
        tool="traefik",
        command=f"{TRAEFIK} --providers.consul",
        state=TRAEFIK_STATE,
        keys={TRAEFIK_KEY: "http://127.0.0.1:9001"},
        flags=f"-value {TRAEFIK_KEY}=http://127.0.0.2:9002",
        reported={"learned": TRAEFIK_KEY},
    ),
    Case(
        "terraform",
        "session-gone",
        PASS,
        tool="terraform",
        command=f"sh -c '{TERRAFORM}'",
        state="",
        flags="-seed 3",
    ),
    Case(
        "consul-lock",
        "no-leader,session-gone",
        PASS,
        tool="consul",
        command="consul lock jobs/x sleep 100000",
        state="",
        not_reported=["Keep running"],
    ),
    Case(
        "consul-watch",
        "one-rejection,late-agent,frozen",
        FAIL,
        {"no timeout"},
        tool="consul",
        command="consul watch -type=service -service=web cat",
        state="",
        checks_baseline=True,
    ),
    Case(
        "consul-watch-output",
        "no-address,empty-list",
        PASS,
        tool="consul",
        command="consul watch -type=service -service=web -passingonly=true 'cat > $TMPDIR/state'",
    ),
    Case(
        "consul-watch-all-instances",
        "untidy-data,dead-node,dead-instance",
        PASS,
        tool="consul",
        command="consul watch -type=service -service=web 'cat > $TMPDIR/state'",
    ),
    # Locks
    Case(
        "leader-with-two-flags",
        "no-faults,session-gone",
        PASS,
        flags="-replicas 2",
        reported={"learned": ".is_leader"},
    ),
    Case("leads-while-unreachable", "connection-refused", FAIL, {"keeps a lost lock"}),
    Case("leads-while-rejected", "rpc-limit", FAIL, {"keeps a lost lock"}),
    Case("exits-after-lost-lock", "session-gone", PASS),
    Case("holds-without-leading", "one-rejection", FAIL, {"does not reacquire its lock"}),
    Case("shows-half-a-claim", "rpc-limit", INCONCLUSIVE, printed=["-claim"]),
    Case("locks-own-key", "connection-refused", PASS, flags="-replicas 2"),
    Case("steps-down-once", "session-gone", FAIL, {"keeps a lost lock"}),
    Case("only-leader-has-data", "session-gone", PASS, flags="-replicas 2"),
    Case("job-keeps-its-lock", "no-faults", PASS, state="", printed=["left billing/leader locked"]),
    Case("takes-any-free-id", "session-gone", PASS, state=""),
    # Keys
    Case(
        "follows-pointer",
        "no-faults,no-leader,starts-empty",
        PASS,
        keys={"deploy/current": "v1", "deploy/releases/v1": "red", "deploy/releases/v2": "blue"},
        reported={"learned": "deploy/current"},
    ),
    Case("reads-listed-keys", "no-faults,starts-empty", PASS, keys=SETTINGS),
    Case(
        "stops-after-five-retries",
        "long-outage",
        FAIL,
        {"does not recover"},
        related_rules={"misses updates"},
        keys=GREETING,
    ),
    Case(
        "rare-poll-stops-at-error",
        "no-leader",
        FAIL,
        {"does not recover"},
        related_rules={"misses updates"},
        keys=GREETING,
    ),
    Case(
        "stops-at-empty-value",
        "key-lifecycle",
        FAIL,
        {"does not recover"},
        keys=GREETING,
    ),
    Case(
        "reads-on-demand",
        "frozen",
        FAIL,
        {"no timeout"},
        state="http://localhost:8080/",
        keys=GREETING,
    ),
    Case(
        "long-timeout", "frozen", PASS, keys=GREETING, reported={"measurements": "gives up after"}
    ),
    Case(
        "long-timeout-with-limit",
        "frozen",
        FAIL,
        {"no timeout"},
        command=f"{IMITATE} long-timeout",
        keys=GREETING,
        flags="-limit 'no timeout=70s'",
    ),
    Case("timeout-equals-wait", "no-faults", FAIL, {"times out too early"}, keys=GREETING),
    Case(
        "keeps-highest-index",
        "index-goes-back",
        FAIL,
        {"ignores an index that goes back"},
        related_rules={"misses updates"},
        keys=GREETING,
    ),
    Case("needs-higher-index", "starts-empty", FAIL, {"misses updates"}, keys=GREETING),
    Case("ignores-new-keys", "no-faults", FAIL, {"misses updates"}, keys=GREETING),
    Case(
        "folders-in-turn",
        "no-leader,one-rejection,one-service",
        PASS,
        keys=SETTINGS,
        reported={"learned": "config/orders/"},
        skipped={"one-service"},
    ),
    Case("folders-without-refresh", "no-faults", FAIL, {"misses updates"}, keys=SETTINGS),
    Case(
        "optional-configuration",
        "late-agent,start-with-errors",
        FAIL,
        {"does not recover"},
        keys=GREETING,
    ),
    # Services
    Case(
        "reloads-once-a-minute",
        "no-faults,no-leader",
        PASS,
        reported={"measurements": "follows after"},
    ),
    Case("cache-forgets", "acl-not-found", FAIL, {"forgets its state"}),
    Case("count-forgets", "no-leader", FAIL, {"forgets its state"}, reported=FOLLOWS_WEB),
    Case(
        "status-page",
        "no-faults,no-leader,dead-node",
        PASS,
        keys=GREETING,
        reported={"learned": ".backends follows the instances of web"},
        not_reported=[".uptime follows", ".time follows", ".requests follows"],
    ),
    Case("lookup-before-each-call", "frozen", FAIL, {"stops calling healthy instances"}, state=""),
    Case("rare-probe", "dead-instance", PASS),
    Case("uses-drained-instances", "drained-instance", FAIL, {"ignores health checks"}),
    Case("ignores-node-checks", "dead-node", FAIL, {"ignores health checks"}),
    Case(
        "node-checks-with-acls",
        "dead-node",
        FAIL,
        {"ignores health checks"},
        command=f"{IMITATE} ignores-node-checks",
        flags="-acl allow",
        printed=["serfHealth on c2 is critical"],
    ),
    Case("monitor", "dead-instance,dead-node", PASS, reported=FOLLOWS_WEB),
    Case(
        "resolver-keeps-addresses",
        "gone",
        FAIL,
        {"trusts dead instances"},
        related_rules={"ignores health checks"},
        not_reported=["still waiting"],
    ),
    Case(
        "two-parsing-bugs",
        "untidy-data,no-address",
        FAIL,
        {"does not recover", "misses updates"},
        keys=GREETING,
        reported={"not_shown": "app/greeting"},
    ),
    Case("stays-with-one-instance", "no-faults", PASS, reported={"learned": ".upstream"}),
    Case(
        "ignores-node-address",
        "no-address",
        FAIL,
        {"misses updates"},
        printed=["Not confirmed yet: misses updates", "(data variation: no_address)"],
    ),
    Case("fails-over", "gone", PASS),
    Case(
        "resolves-host-names",
        "",
        PASS,
        faults=[{"kind": "untidy", "variation": "host_name", "of": "web-1"}],
    ),
    Case("names-last-removal", "gone", PASS),
    Case("keeps-first-address", "no-address", FAIL, {"misses updates"}),
    Case("keeps-first-port", "no-faults", FAIL, {"misses updates"}),
    Case("shows-spares", "no-leader,dead-instance,error-at-change", PASS),
    Case("divides-limit", "empty-list", PASS, keys={"app/greeting": "600"}),
    Case("fetches-once", "error-at-change", FAIL, {"misses updates"}),
    Case("picks-at-random", "no-faults,no-leader,dead-node", PASS),
    Case("picks-among-all", "dead-node", FAIL, {"ignores health checks"}),
    Case(
        "calls-healthy-instances",
        "",
        PASS,
        # These include the agents of all instances.
        faults=[{"kind": "crash", "selector": "leader,c2,c3,c4", "for": "75s"}],
    ),
    Case(
        "loses-power",
        "",
        PASS,
        command=f"{IMITATE} calls-healthy-instances",
        # The exam reads the state right after this restart.
        faults=[{"kind": "crash", "selector": "machine:c1", "for": "9.4s"}],
    ),
    Case("reads-listed-services", "starts-empty,gone,no-port,shared-id", PASS),
    Case("requires-port", "no-port", FAIL, {"exits"}),
    Case("skips-missing-port", "no-port,shared-id", PASS),
    Case("keeps-last-of-an-id", "shared-id", FAIL, {"misses updates"}),
    Case("keeps-first-of-an-id", "shared-id", FAIL, {"misses updates"}),
    Case("removes-by-id", "shared-id", FAIL, {"misses updates"}),
    # Exams that can't finish
    Case(
        "interrupted",
        "no-leader,search",
        128 + signal.SIGTERM,
        {"forgets its state"},
        command=f"{IMITATE} count-forgets",
        flags="-seeds 10000",
        interrupt_at="FAIL: forgets its state",
    ),
    Case(
        "daemon",
        "late-agent,rpc-limit",
        INCONCLUSIVE,
        command=shlex.join(["sh", "-c", f"setsid {IMITATE} monitor & sleep 1"]),
        printed=["foreground"],
    ),
    Case("throws-at-start", "no-faults", ERROR, printed=["orders.yml is missing", "Main.java:6"]),
    Case(
        "sends-no-token",
        "no-faults",
        FAIL,
        {"sends failing requests"},
        state="",
        keys=GREETING,
        flags="""-token-rules 'key_prefix "app/" { policy = "read" }'""",
        printed=["CONSUL_HTTP_TOKEN"],
    ),
    Case("needs-scheme", "no-faults", INCONCLUSIVE, printed=["http://", "scheme is missing"]),
    Case("needs-metadata", "no-faults", INCONCLUSIVE, printed=["-instances", "has DAPR_PORT"]),
    Case("needs-listed-service", "no-faults", INCONCLUSIVE, printed=["-instances"]),
]


def run_exam(case, folder, *flags):
    """Returns the exam's exit status and output."""
    arguments = [BINARY, "exam", "-jobs", "1", *flags]
    if case.test_cases:
        arguments += ["-only", case.test_cases]
    if case.state:
        arguments += ["-state", case.state]
    if case.keys:
        writes = [shlex.join([BINARY, "kv", "put", *pair]) for pair in case.keys.items()]
        arguments += ["-setup", " && ".join(writes)]
    command = case.command or f"{IMITATE} {case.name}"
    arguments += shlex.split(f"{case.flags} -- {command}")

    environment = dict(os.environ, CHECKPOINT_DISABLE="1", FAKE_CONSUL_CACHE="off", SHELL="/bin/sh")
    if case.faults:
        environment["FAKE_CONSUL_SCHEDULE"] = json.dumps({"seed": 1, "faults": case.faults})
    output = ""
    with subprocess.Popen(
        arguments,
        cwd=folder,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
    ) as exam:
        watchdog = threading.Timer(TIMEOUT_SECONDS, exam.kill)
        watchdog.daemon = True
        watchdog.start()
        for line in exam.stdout:
            if case.interrupt_at and case.interrupt_at in line and case.interrupt_at not in output:
                exam.terminate()
            output += line
        watchdog.cancel()
    return exam.returncode, output


def report_problems(case, report):
    """Yields each difference between the JSON report and the expected one."""
    violated = {each["rule"] for each in report["findings"] if each["severity"] != "warning"}
    if violated - set(case.related_rules) != set(case.rules):
        yield f"the violated rules are {sorted(violated)}, not {sorted(case.rules)}"

    skipped = {each["name"] for each in report["test_cases"] if each["skipped"]}
    if case.status == PASS and skipped != set(case.skipped):
        yield f"the skipped test cases are {sorted(skipped)}, not {sorted(case.skipped)}"

    for field, text in case.reported.items():
        if text not in json.dumps(report.get(field)):
            yield f"{field} lacks {text!r}: {report.get(field)}"
    for text in case.not_reported:
        if text in json.dumps(report):
            yield f"the report contains {text!r}"


def junit_problems(path, status):
    """Yields a problem if the JUnit report is missing, or disagrees with the exit status."""
    if not path.exists():
        yield f"{path.name} is missing"
        return
    failures = [each for each in ElementTree.parse(path).iter() if each.tag in ("failure", "error")]
    if status in (PASS, FAIL) and bool(failures) != (status == FAIL):
        yield f"{path.name} has {len(failures)} failures, although the exit status is {status}"


def check(case, folder):
    """Returns the problems with the exam's result, and its output."""
    for name, content in FILES.items():
        (folder / name).write_text(content)
    status, output = run_exam(case, folder, "-report", "exam.json,exam.xml")

    problems = [f"the output lacks {text!r}" for text in case.printed if text not in output]
    if status != case.status:
        problems.append(f"the exit status is {status}, not {case.status}")
    if not (folder / "exam.json").exists():
        return [*problems, "exam.json is missing"], output
    problems += report_problems(case, json.loads((folder / "exam.json").read_text()))
    problems += junit_problems(folder / "exam.xml", status)

    if case.checks_baseline and not problems:
        status, output = run_exam(case, folder, "-baseline", "exam.json", "-report", "second.xml")
        if status != PASS:
            problems.append(f"the exit status is {status} against its own baseline")
        problems += junit_problems(folder / "second.xml", status)
    return problems, output


def main():
    cases = {case.name: case for case in CASES}
    names = sys.argv[2:] or list(cases)
    if not set(names) <= set(cases):
        sys.exit(f"{__doc__}\nNames: {', '.join(cases)}")
    if not tracing.is_permitted():
        print("SKIPPED: the exam's verdicts, because tracing is impossible here")
        return

    failures = []
    for case in map(cases.get, names):
        if case.tool and not shutil.which(case.tool):
            print(f"SKIPPED: {case.name}, because {case.tool} is not installed", flush=True)
            continue

        start = time.monotonic()
        with tempfile.TemporaryDirectory() as folder:
            problems, output = check(case, pathlib.Path(folder))
        outcome = "WRONG: " + "; ".join(problems) if problems else "ok"
        print(f"{case.name:26} {time.monotonic() - start:5.1f}s  {outcome}", flush=True)
        if problems:
            failures.append(case.name)
            print(output, flush=True)

    if failures:
        sys.exit("exam verdicts: these cases failed: " + " ".join(failures))


if __name__ == "__main__":
    main()
