# SPDX-License-Identifier: MIT
"""The simulation's process."""

from __future__ import annotations

import json
import os
import select
import subprocess
import sys
import tempfile
import warnings
from collections.abc import Sequence
from pathlib import Path
from typing import IO, Any

from ._binary import find_binary
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# `fake-consul run` keeps the simulation alive while its command runs. This command prints the
# variables that clients need, and exits when its standard input, a pipe from this process, closes.
# The simulation therefore stops even if this process is killed.
_COMMAND = ["/bin/sh", "-c", "env | grep ^CONSUL_; echo; exec cat > /dev/null"]

# The beginnings of the names of the variables that point to a simulation.
_ADDRESSES = ("CONSUL_HTTP_ADDR", "CONSUL_DNS_ADDR", "CONSUL_SIM_")

START_TIMEOUT = 60


def print_notes(log: IO[bytes]) -> None:
    """Prints the simulator's notes about its configuration, such as the replaced settings."""
    for line in os.pread(log.fileno(), 1 << 16, 0).decode(errors="replace").splitlines():
        if line.startswith("fake-consul: "):
            print(line, file=sys.stderr)


class Process:
    """A `fake-consul` process that runs until `stop()` is called."""

    environment: dict[str, str]
    """The environment variables that point clients to the simulation. They have no ACL token."""
    token: str
    """The management token, or an empty string without ACLs."""
    ready: dict[str, Any]
    """The content of the ready file."""

    def __init__(self, options: Sequence[str]) -> None:
        self._log = tempfile.TemporaryFile()
        self._stopped = False
        with tempfile.TemporaryDirectory() as folder:
            ready = Path(folder) / "ready.json"
            command = [
                find_binary(),
                "run",
                "-sim-ready-file",
                str(ready),
                *options,
                "--",
                *_COMMAND,
            ]
            # Use a new session, so that Ctrl-C interrupts the tests first and their fixtures can
            # clean up.
            self._process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self._log,
                # A copy needs the other variables, such as the token, to read its source.
                env={k: v for k, v in os.environ.items() if not k.startswith(_ADDRESSES)},
                start_new_session=True,
            )
            assert self._process.stdout is not None
            if not select.select([self._process.stdout], [], [], START_TIMEOUT)[0]:
                self.stop()
                raise FakeConsulError(
                    f"The simulation has no leader after {START_TIMEOUT}s. {self.log_tail()}"
                )

            self.environment, self.token = {}, ""
            for line in self._process.stdout:
                if line == b"\n":
                    break
                name, _, value = line.decode().strip().partition("=")
                if name == "CONSUL_SIM_MANAGEMENT_TOKEN":
                    self.token = value
                elif name.startswith(_ADDRESSES):
                    self.environment[name] = value
            else:
                self.stop()
                raise FakeConsulError(f"The simulation did not start: {self.log_tail()}")

            self.ready = json.loads(ready.read_text())

        print_notes(self._log)
        if notes := " ".join(self.ready["notes"]):
            try:
                warnings.warn(f"The copy differs from its source. {notes}", stacklevel=1)
            except UserWarning:  # Warnings are errors.
                self.stop()
                raise

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    @property
    def has_died(self) -> bool:
        """True if the process has exited without a call to `stop()`."""
        return not self._stopped and not self.is_running

    def require_running(self) -> None:
        """Raises if the process has exited. Another simulation may have its ports by now."""
        if not self.is_running:
            raise FakeConsulError(f"The simulation is not responding. {self.explain()}")

    def explain(self) -> str:
        """Describes whether the process is running, or else its exit status and last log lines."""
        if self.is_running:
            return "Its process is running."
        return f"Its process exited with status {self._process.returncode}: {self.log_tail()}"

    def log_tail(self) -> str:
        """Returns the last log lines, without the usage text that precedes an error."""
        # The process shares the file's offset, which must stay at the end.
        log = os.pread(self._log.fileno(), os.fstat(self._log.fileno()).st_size, 0)
        _, _, text = log.decode(errors="replace").rpartition("==> ")
        return "\n".join(text.splitlines()[-10:])

    def stop(self) -> None:
        """Stops the process. Does nothing if it has already exited."""
        self._stopped = True
        for pipe in (self._process.stdin, self._process.stdout):
            assert pipe is not None
            pipe.close()

        self._process.terminate()
        try:
            self._process.wait(10)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
