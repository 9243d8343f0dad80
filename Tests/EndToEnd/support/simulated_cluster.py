# SPDX-License-Identifier: MIT
"""Shared helpers for the client tests, including a cluster of three servers in one process."""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

# The seconds that a program may take to start or to exit. It only ends a test that hangs, so it
# allows for a very busy machine.
PROCESS_TIMEOUT = 300


class Cluster:
    """`fake-consul agent` with three servers, driven by `fake-consul sim`."""

    def __init__(self, binary, *flags):
        self.binary = binary
        self.folder = tempfile.TemporaryDirectory()
        ready = os.path.join(self.folder.name, "ready.json")
        self.log = open(os.path.join(self.folder.name, "log"), "wb")
        self.process = subprocess.Popen(
            [
                binary,
                "agent",
                "-server",
                "-bind",
                "127.0.0.1",
                "-data-dir",
                os.path.join(self.folder.name, "data"),
                "-http-port",
                "0",
                "-dns-port",
                "-1",
                "-hcl",
                "performance { raft_multiplier = 1 }",
                "-sim-servers",
                "3",
                "-sim-ready-file",
                ready,
                *flags,
            ],
            stdout=self.log,
            stderr=subprocess.STDOUT,
        )
        try:
            info = read_ready_file(ready, self.process)
        except BaseException:
            print(open(self.log.name, errors="replace").read()[-2000:], file=sys.stderr)
            self.stop()
            raise

        self.agents = {a["node"]: a["http"][0] for a in info["agents"]}
        self.dns = "".join(info["agents"][0]["dns"])
        self.sim_addr = info["sim_addr"]

    def sim(self, *arguments):
        """Runs a `fake-consul sim` command, and returns its output."""
        done = subprocess.run(
            [self.binary, "sim", *arguments, "-sim-addr", self.sim_addr],
            capture_output=True,
            text=True,
        )
        if done.returncode != 0:
            raise SystemExit("sim %s: %s%s" % (" ".join(arguments), done.stdout, done.stderr))
        return done.stdout

    def stop(self):
        self.process.terminate()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()
        self.folder.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()


def read_ready_file(path, process):
    """Waits until an agent has written its `-sim-ready-file`, and returns the content."""
    end = time.monotonic() + PROCESS_TIMEOUT
    while not os.path.exists(path) or os.path.getsize(path) == 0:
        if process.poll() is not None:
            sys.exit(f"the agent exited with status {process.returncode} before it was ready")
        if time.monotonic() > end:
            sys.exit(f"the agent was not ready after {PROCESS_TIMEOUT}s")
        time.sleep(0.02)

    with open(path) as file:
        return json.load(file)


def free_ports(count):
    sockets = [socket.socket() for _ in range(count)]
    for each in sockets:
        each.bind(("127.0.0.1", 0))
    ports = [each.getsockname()[1] for each in sockets]
    for each in sockets:
        each.close()
    return ports


def wait_for(what, seconds, probe):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            found = probe()
            if found:
                return found
        except OSError:
            pass
        time.sleep(0.5)

    sys.exit(f"{what}: timed out after {seconds}s")


def get(address):
    with urllib.request.urlopen(address, timeout=5) as response:
        return json.load(response)
