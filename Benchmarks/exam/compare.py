#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the cost of the exam's complete plan with that of an old binary's default exam.

usage: compare.py OLD_BINARY NEW_BINARY [haproxy|traefik|watch|jvm...]

OLD_BINARY is from commit 12cc34cb. HAProxy, Traefik and the real Consul must be on the PATH. The
JVM service needs Debian's libtomcat9-java, libspring-web-servlet-java and libjackson2-databind-java.
"""

import collections
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/EndToEnd/exam"))
from proxies import HAPROXY_CONFIGURATION, HAPROXY_STATE, TRAEFIK, TRAEFIK_STATE

JARS = {
    "tomcat9": "annotations-api api catalina coyote jaspic-api jni juli servlet-api util util-scan",
    "spring3": "aop beans context core expression web web.servlet",
    "jackson": "annotations core databind",
    "commons": "logging",
}
CLASS_PATH = ":".join(
    f"/usr/share/java/{group}-{name}.jar" for group in JARS for name in JARS[group].split()
)
SETUP = "curl -sXPUT -d 10 localhost:8500/v1/kv/config/orders/limit"
JVM_BUGS = {"forgets its state", "ignores health checks", "registers once", "no timeout"}
# The old search for the JVM is extrapolated from this many of its 100 runs.
OLD_JVM_RUNS = 10

# The old exam needs a filter for a page with counters.
Program = collections.namedtuple("Program", "command url old_filter flags", defaults=["", "", ()])
PROGRAMS = {
    "haproxy": Program(
        "haproxy -db -f haproxy.cfg",
        HAPROXY_STATE,
        " | grep -c '^web,web.*,UP' || true",
    ),
    "traefik": Program(TRAEFIK + " --providers.consulcatalog", TRAEFIK_STATE),
    "watch": Program("consul watch -type=service -service=web cat"),
    "jvm": Program(
        f"java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp .:{CLASS_PATH} Orders",
        "http://127.0.0.1:8080/status",
        flags=["-replicas", "2", "-setup", SETUP],
    ),
}

# `found` has the seconds until each violated rule was printed.
Cost = collections.namedtuple("Cost", "cpu wall memory found")


def watch_memory(process, peaks):
    """Samples the exam's own peak, because the one of wait4 includes its programs."""
    status = pathlib.Path(f"/proc/{process}/status")
    while status.exists():
        peaks += map(int, re.findall(r"VmHWM:\s*(\d+)", status.read_text()))
        time.sleep(1)


def measure(binary, program, flags):
    """Runs an exam in the working directory, and copies its output to standard error."""
    start, found, peaks = time.monotonic(), {}, []
    exam = subprocess.Popen(
        [binary, "exam", *flags, *program.flags, "--", *shlex.split(program.command)],
        env=dict(os.environ, CHECKPOINT_DISABLE="1", SHELL="/bin/sh", no_proxy="*"),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    threading.Thread(target=watch_memory, args=(exam.pid, peaks), daemon=True).start()
    for line in exam.stdout:
        print(f"{time.monotonic() - start:5.0f}s {line}", end="", file=sys.stderr)
        for rule in re.findall(r"^FAIL: ([a-z -]+) \(", line):
            found.setdefault(rule, time.monotonic() - start)

    _, status, usage = os.wait4(exam.pid, 0)
    if os.waitstatus_to_exitcode(status) not in (0, 2, 3):
        sys.exit(f"{binary} could not run the exam")
    return Cost(usage.ru_utime + usage.ru_stime, time.monotonic() - start, max(peaks) / 1024, found)


def measure_old(binary, name):
    program = PROGRAMS[name]
    flags = ["-virtual-time"]
    if program.url:
        flags += ["-state", f"curl -s '{program.url}'{program.old_filter}"]
    if name != "jvm":
        return measure(binary, program, flags)

    # Without the test cases and the shrinking, this is a lower bound.
    consequences = {"calls dead instances", "stops calling healthy instances", "does not recover"}
    for rule in sorted(JVM_BUGS | consequences):
        flags += ["-disable-rule", rule]
    cost = measure(binary, program, [*flags, "-only", "search", "-seeds", str(OLD_JVM_RUNS)])
    return cost._replace(cpu=cost.cpu * 100 / OLD_JVM_RUNS, wall=cost.wall * 100 / OLD_JVM_RUNS)


def measure_new(binary, name):
    program = PROGRAMS[name]
    state = ["-state", program.url] if program.url else []
    return measure(binary, program, ["-seeds", "100", *state])


def main():
    names = sys.argv[3:] or list(PROGRAMS)
    if len(sys.argv) < 3 or not set(names) <= set(PROGRAMS):
        sys.exit(__doc__)

    binaries = [os.path.abspath(each) for each in sys.argv[1:3]]
    source = pathlib.Path(__file__).resolve().with_name("Orders.java")
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        pathlib.Path("haproxy.cfg").write_text(HAPROXY_CONFIGURATION)
        if "jvm" in names:
            subprocess.check_call(["javac", "-proc:none", "-cp", CLASS_PATH, "-d", ".", source])

        for name in names:
            old, new = measure_old(binaries[0], name), measure_new(binaries[1], name)
            print(f"{name}: {new.cpu:.0f} of {old.cpu:.0f} CPU seconds, {new.cpu / old.cpu:.2f} ×")
            print(f"{name}: {new.memory:.0f} MiB at the peak, {new.memory / old.memory:.2f} ×")
            if name == "jvm":
                last = max(new.found.get(rule, float("inf")) for rule in JVM_BUGS)
                print(f"{name}: four bugs after {last:.0f}s, {last / old.wall:.3f} ×")


if __name__ == "__main__":
    main()
