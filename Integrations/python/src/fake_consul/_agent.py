# SPDX-License-Identifier: MIT
"""A simulated agent."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Agent:
    """A simulated agent and its addresses."""

    name: str
    """The name that faults use: `s1`, `c1`."""
    datacenter: str
    is_server: bool
    address: str = field(hash=False)
    """Host and port of its HTTP API."""
    dns: str | None = field(hash=False)
    """Host and port of its DNS interface."""
    https_address: str | None = field(default=None, hash=False)
    """Host and port of its HTTPS API, or `None` if it has none."""

    @property
    def host(self) -> str:
        """The IP address of its HTTP API."""
        return self.address.rpartition(":")[0].strip("[]")

    @property
    def port(self) -> int:
        """The port of its HTTP API."""
        return int(self.address.rpartition(":")[2])

    @property
    def url(self) -> str:
        return "http://" + self.address
