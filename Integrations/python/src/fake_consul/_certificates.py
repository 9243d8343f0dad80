# SPDX-License-Identifier: MIT
"""The certificates of a simulation that serves HTTPS."""

from __future__ import annotations

import json
import subprocess
import tempfile
from pathlib import Path

from ._binary import find_binary
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class Certificates:
    """A new CA, and a certificate for `localhost` and `127.0.0.1`, in a temporary folder."""

    def __init__(self) -> None:
        self._folder = tempfile.TemporaryDirectory()
        folder = Path(self._folder.name)
        for arguments in (["ca", "create"], ["cert", "create", "-server"]):
            command = [find_binary(), "tls", *arguments]
            result = subprocess.run(command, cwd=folder, capture_output=True, text=True)
            if result.returncode != 0:
                self.remove()
                raise FakeConsulError(f"The certificates were not created: {result.stderr}")

        self.ca_file = str(folder / "consul-agent-ca.pem")
        certificate, key = (
            json.dumps(str(folder / f"dc1-server-consul-0{ending}.pem"), ensure_ascii=False)
            for ending in ("", "-key")
        )
        self.flags = [
            "-hcl=ports { https = 0 }",
            f"-hcl=tls {{ https {{ cert_file = {certificate}, key_file = {key} }} }}",
        ]

    def remove(self) -> None:
        self._folder.cleanup()
