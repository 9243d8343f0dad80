# SPDX-License-Identifier: MIT
"""Examines programs in Node, Java, Go, Python and Swift in virtual time.

usage: virtual_time.py BINARY [PART...]
  verdicts      Correct programs pass, and broken ones violate the expected rule.
  calls         The same for the calls to service instances of exam_program.py.
  reproduction  The command of a finding shows it in real time, too.
  load          No request times out beside eight busy loops. LOAD_RUNS replaces 200 schedules each.
  real-time     In three outages, the programs send the same requests as in real time.

The default parts are verdicts and calls.
LANGUAGES selects some of the programs, as in LANGUAGES=go,swift.

If REQUEST_LOGS names a folder, each program appends a line per request to its own file there:
the time in milliseconds, the method, the path, and the status or `timeout` or `error`.
"""

import collections
import concurrent.futures
import contextlib
import errno
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

BINARY = os.path.abspath(sys.argv[1])
ROOT = pathlib.Path(__file__).resolve().parents[3]
SOURCES = pathlib.Path(__file__).resolve().with_suffix("")
LANGUAGES = os.environ.get("LANGUAGES", "node,java,go,python,swift").split(",")
LOAD_RUNS = int(os.environ.get("LOAD_RUNS", 200))
BUSY_LOOPS = 8
PASSED, ERROR, FAILED, INCONCLUSIVE = range(4)
GO_VERSION = "1.26.3"

SETUP = ["-setup", f"{shlex.quote(BINARY)} kv put app/limit 10"]
# This runs often, and Bash starts faster than curl.
STATE = ["-state", "exec bash -c 'read -r line < /dev/tcp/127.0.0.1/$PORT && echo $line'"]
FLAGS = {"go": STATE, "python": SETUP, "swift": SETUP}

# The language, the program's arguments, the exam's flags, and the rule that the program violates.
VERDICTS = [
    ("node", "", "-only unknown-service,frozen,search -seeds 2 -replicas 2", None),
    ("node", "forgets-check", "-only unknown-service", "does not restore its checks"),
    ("java", "", "-only unknown-service,frozen", None),
    ("java", "registers-once", "-only unknown-service", "registers once"),
    ("go", "", "-only session-gone,frozen,search -seeds 5 -replicas 2", None),
    ("go", "no-lease", "-only search -seeds 5 -replicas 2", "two leaders"),
    ("swift", "", "-only no-leader,frozen", None),
    ("swift", "exits-when-stale", "-only rpc-limit -limit exits=1s", "exits"),
    ("python", "", "-only index-goes-back,connection-refused,late-agent", None),
    # A freeze outlasts Consul's default wait.
    ("python", "default-wait", "-only frozen", None),
    # Refused connections are counted.
    ("python", "no-back-off", "-only connection-refused", "no back-off"),
    # Quiet programs get a verdict.
    ("swift", "every-minute", "-only rpc-limit", None),
    ("swift", "reads-once", "-only no-faults,no-leader,late-agent", None),
]

# The argument of exam_program.py, the test cases, and the rule that the program violates.
CALLS = [
    ("keep-alive", "no-faults,returned-instance,refusing-instance,deployment", None),
    ("keeps-dead", "dead-instance", "calls dead instances"),
    ("one-only", "no-faults", "calls one instance only"),
    ("never-returns", "returned-instance", "forgets instances that return"),
    ("no-timeout", "silent-instance", "waits for a silent instance"),
    ("no-retry", "refusing-instance", "tries no other instance"),
    ("old-addresses", "deployment", "fails in deployments"),
]

# Faults that affect all programs, by the outcome that each must cause.
OUTAGES = {
    "error": {"kind": "crash", "selector": "c1"},
    "429": {"kind": "wire", "rule": {"action": {"respond": {"status": 429}}}},
    "timeout": {"kind": "pause", "selector": "c1"},
}
MAX_JITTER_SECONDS = 1

Request = collections.namedtuple("Request", "seconds text outcome")


class Failure(Exception):
    pass


def expect(condition, message):
    if not condition:
        raise Failure(message)


def install_go():
    """Returns the Go command that Integrations/test-go uses too, or None if it is unavailable."""
    command = [ROOT / "Integrations/install-toolchain", "go-nocgo", GO_VERSION]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True)
    return pathlib.Path(result.stdout.strip(), "bin/go") if result.returncode == 0 else None


def build(language, folder):
    """Returns the command that starts the program, or None if its toolchain is unavailable."""
    output = folder / language
    if language == "python":
        return [sys.executable, SOURCES / "watcher.py"]
    if language == "node" and shutil.which("node"):
        return ["node", SOURCES / "server.mjs"]
    if language == "java" and shutil.which("javac"):
        subprocess.check_call(["javac", "-d", output, SOURCES / "Heartbeat.java"])
        return ["java", "-cp", output, "Heartbeat"]
    if language == "swift" and shutil.which("swiftc"):
        subprocess.check_call(["swiftc", "-o", output, SOURCES / "Poller.swift"])
        return [output]
    if language == "go" and (go := install_go()):
        environment = os.environ | {"GOTOOLCHAIN": "local", "GOFLAGS": "", "CGO_ENABLED": "0"}
        subprocess.check_call([go, "build", "-o", output, SOURCES / "election.go"], env=environment)
        return [output]
    return None


def read_log(file):
    requests = []
    for line in file.read_text().splitlines():
        milliseconds, method, path, outcome = line.split()
        # Session IDs and indexes differ between runs.
        path = re.sub(r"[0-9a-f-]{36}|(?<=index=)[1-9]\d*", "*", path)
        requests.append(Request(int(milliseconds) / 1000, f"{method} {path} {outcome}", outcome))
    return requests


def examine(language, program, flags, rule=None, **variables):
    """Checks that the program violates the rule, or passes if that is None.

    Returns the report, and the requests of each process, with the newest process last.
    """
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "report.json")
        logs = pathlib.Path(folder, "logs")
        logs.mkdir()
        exam = subprocess.run(
            [BINARY, "exam", "-report", file, *flags, *FLAGS.get(language, []), "--", *program],
            env=os.environ | variables | {"REQUEST_LOGS": str(logs)},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        status = FAILED if rule else PASSED
        expect(exam.returncode == status, f"status {exam.returncode}\n{exam.stdout}")

        report = json.loads(file.read_text())
        found = {finding["rule"]: finding["severity"] for finding in report["findings"]}
        is_expected = found.get(rule) == "violation" if rule else not found
        expect(is_expected, f"expected {rule or 'no finding'}, but got {found}\n{exam.stdout}")
        return report, [read_log(log) for log in sorted(logs.iterdir(), key=os.path.getmtime)]


@contextlib.contextmanager
def check(name):
    """Prints the result of a check. The remaining checks run even if it fails."""
    try:
        yield
        print(f"PASS {name}", flush=True)
    except Failure as failure:
        print(f"FAIL {name}: {failure}", flush=True)
        failures.append(name)


def verdicts(programs):
    for language, arguments, flags, rule in VERDICTS:
        if language not in programs:
            continue

        with check(f"{language} {arguments or 'correct'} ({flags})"):
            program = programs[language] + arguments.split()
            report, _ = examine(language, program, flags.split(), rule)
            unchecked = {finding["rule"] for finding in report["not_checked"]}
            expect(not unchecked & {"no timeout", "no back-off"}, f"not checked: {unchecked}")
            skipped = [case["name"] for case in report["test_cases"] if case["skipped"]]
            expect(not skipped or arguments == "reads-once", f"skipped: {skipped}")


def calls(programs):
    if "python" not in programs:
        return

    for argument, test_cases, rule in CALLS:
        with check(f"calls, {argument} ({test_cases})"):
            program = [sys.executable, SOURCES.with_name("exam_program.py"), argument]
            examine("python", program, ["-only", test_cases], rule)


@contextlib.contextmanager
def busy_loops():
    # The loops also end if this script is killed.
    code = f"import os\nwhile os.getppid() == {os.getpid()}: pass"
    loops = [subprocess.Popen([sys.executable, "-c", code]) for _ in range(BUSY_LOOPS)]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def load(programs):
    # These faults fail or end requests, but delay none.
    test_cases = ["no-faults", "one-rejection", "one-reset", "rpc-limit", "acl-not-found"]
    for language, program in programs.items():
        with check(f"{language}, {LOAD_RUNS} schedules under load"), busy_loops():
            # Without faults, a request only fails because the exam deletes keys and sessions.
            _, logs = examine(language, program, ["-only", "no-faults"])
            outcomes = collections.Counter(request.outcome for log in logs for request in log)
            expect(set(outcomes) <= {"200", "404"}, f"the outcomes are {dict(outcomes)}")

            # A single exam would get only a small share of the CPU time.
            with concurrent.futures.ThreadPoolExecutor(BUSY_LOOPS) as pool:
                flags = ["-only", ",".join(test_cases), "-seed"]
                exams = [
                    pool.submit(examine, language, program, [*flags, str(seed)])
                    for seed in range(1, LOAD_RUNS // len(test_cases) + 1)
                ]
                logs += [log for exam in exams for log in exam.result()[1]]

            outcomes = collections.Counter(request.outcome for log in logs for request in log)
            expect("timeout" not in outcomes, f"the outcomes are {dict(outcomes)}")
            expect(outcomes["200"] >= 2 * LOAD_RUNS, f"only {outcomes['200']} requests were logged")


def sequence(requests):
    """Returns the requests and their outcomes, without repetitions of one request or of a pair."""
    texts = []
    for request in requests:
        # Jitter decides whether a request reaches a restarted agent before it has found a server.
        if request.outcome == "500" and texts and texts[-1].endswith(" error"):
            continue

        texts.append(request.text)
        for length in (1, 2):
            if texts[-length:] == texts[-2 * length : -length]:
                del texts[-length:]
    return texts


def compare(real, virtual, outcome):
    """Checks that two runs differ only by jitter.

    Jitter can move a request across the start or the end of the outage, so the numbers of failures
    may differ by one. A busy machine prolongs the time before the outage, so successes aren't counted.
    """
    runs = (real, virtual)
    details = "".join(
        f"\n{name} {request.seconds - run[0].seconds:6.2f} {request.text}"
        for name, run in zip(("real", "virtual"), runs)
        for request in run
    )
    # One run may end just before a further successful request.
    shorter, longer = sorted(map(sequence, runs), key=len)
    expect(shorter in (longer, longer[:-1]), "the requests differ" + details)
    expect(all(run[-1].outcome == "200" for run in runs), "the last request failed" + details)

    times = [[request.seconds for request in run if request.outcome == outcome] for run in runs]
    counts = [len(run) for run in times]
    expect(min(counts) > 1, "the outage affected too few requests" + details)
    expect(max(counts) - min(counts) <= 1, "the numbers of failures differ" + details)

    delays = [statistics.median(b - a for a, b in itertools.pairwise(run)) for run in times]
    expect(max(delays) - min(delays) <= MAX_JITTER_SECONDS, "the retry intervals differ" + details)


def real_time(programs):
    def requests(language, outage, *flags):
        # Test cases are longer in virtual time, so both runs get the same schedule instead.
        fault = {"at": "0s", "for": "40s", **OUTAGES[outage]}
        schedule = json.dumps({"seed": 1, "faults": [fault]})
        _, logs = examine(language, programs[language], flags, FAKE_CONSUL_SCHEDULE=schedule)
        expect(logs, "no request was logged")
        return logs[-1]  # The calibration comes first.

    # The runs in real time finish first, so that the others don't slow them down.
    pairs = list(itertools.product(programs, OUTAGES))
    with concurrent.futures.ThreadPoolExecutor(len(pairs)) as pool:
        real_runs = [pool.submit(requests, *pair, "-real-time") for pair in pairs]

    for (language, outage), real in zip(pairs, real_runs):
        with check(f"{language}, the same requests with the outcome {outage}"):
            compare(real.result(), requests(language, outage), outage)


def reproduction(programs):
    if "go" not in programs:
        return

    with check("go no-lease, the command of its finding in real time"):
        flags = "-only isolated-agent -replicas 2".split()
        report, _ = examine("go", programs["go"] + ["no-lease"], flags, "two leaders")
        command = report["findings"][0]["command"].replace(
            "fake-consul exam -jobs 1", f"{shlex.quote(BINARY)} exam -real-time"
        )
        output = subprocess.getoutput(command)
        if "the machine was overloaded" in output:
            print("SKIPPED: the run in real time, because the machine is too busy")
        else:
            expect("FAIL: two leaders" in output, output)


def check_start(call, error, status, message):
    """Checks the exam's message when one of the tracer's system calls fails."""
    with check(f"system call {call} fails with {errno.errorcode[error]}"):
        result = subprocess.run(
            [BINARY, *"exam -only no-faults -- true".split()],
            preexec_fn=lambda: tracing.break_call(call, error),
            capture_output=True,
            text=True,
        )
        expect(result.returncode == status and message in result.stderr, result.stderr)


PARTS = {
    "reproduction": reproduction,
    "verdicts": verdicts,
    "calls": calls,
    "load": load,
    "real-time": real_time,
}
parts = sys.argv[2:] or ["verdicts", "calls"]
if not set(parts) <= set(PARTS):
    sys.exit(__doc__)

if not tracing.is_permitted():
    print("SKIPPED: the exam in virtual time, because tracing is impossible here")
    sys.exit()

failures = []
check_start(tracing.PTRACE, errno.EPERM, ERROR, "instead, pass -real-time")
check_start(tracing.PROCESS_VM_READV, errno.EPERM, ERROR, "instead, pass -real-time")
check_start(tracing.SECCOMP, errno.ENOSYS, ERROR, "instead, pass -real-time")
check_start(tracing.SECCOMP, errno.EINVAL, ERROR, "Virtual time has failed its self-test")

with tempfile.TemporaryDirectory() as work:
    commands = {}
    for language in LANGUAGES:
        if command := build(language, pathlib.Path(work)):
            commands[language] = command
        else:
            print(f"SKIPPED: {language}, because its toolchain is unavailable")
    if not commands:
        sys.exit("virtual time: there is no program to examine")

    for part in parts:
        PARTS[part](commands)

if failures:
    sys.exit("virtual time: these checks failed:\n" + "\n".join(failures))
