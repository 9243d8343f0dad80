#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the CPU time of our own process in scenarios with HAProxy, Vault and Patroni.

usage: stacks.py BINARY OLD_BINARY

It needs the programs that Examples/chaos/README.md lists, and envsubst.
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

EXAMPLES = pathlib.Path(__file__).resolve().parents[1] / "Examples/chaos/published"
ROUNDS = 3


def as_shell_code(match):
    """An old build may lack the fields `template` and `user`."""
    command, template, user = match.groups()
    if user and os.geteuid() == 0:
        command = f"setpriv --reuid {user} {command}"
    return f'command = "envsubst < {template} > $TMPDIR/{template}; cd $TMPDIR; exec {command}"'


def scenario(name):
    text = (EXAMPLES / f"{name}.hcl").read_text().replace('"2/s"', '"20/s"')
    fields = r'command = "([^"]*)"  template = "([^"]*)"(?:  user = "([^"]*)")?'
    text = re.sub(r"start_time.*", "", re.sub(fields, as_shell_code, text))
    return f'directory = "{EXAMPLES}"\n{text}'


def own_cpu_time(binary, file):
    """Returns the CPU seconds of a run, without those of its programs."""
    with subprocess.Popen(
        [binary, "scenario", "run", file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    if process.returncode != 0:
        sys.exit(f"{binary} exited with status {process.returncode} for {file}")
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


if len(sys.argv) != 3:
    sys.exit(__doc__)

print("| | new | old | ratio |\n|---|---|---|---|")
for name in ("haproxy", "vault", "patroni"):
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, f"{name}.hcl")
        file.write_text(scenario(name))
        rounds = [[own_cpu_time(binary, file) for binary in sys.argv[1:]] for _ in range(ROUNDS)]
    new, old = map(min, zip(*rounds))
    print(f"| {name} | {new:.1f} s | {old:.1f} s | {new / old:.2f} |", flush=True)
