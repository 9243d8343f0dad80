# SPDX-License-Identifier: MIT
"""The data that Consul has committed, for assertions and invariants."""

from __future__ import annotations

from base64 import b64decode
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Callable

from ._control import Json
from ._values import parse_duration

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


@dataclass(frozen=True)
class Pair:
    """An entry of the KV store."""

    key: str
    value: bytes
    session: str | None
    """The ID of the session that holds the lock on the key."""
    modify_index: int


@dataclass(frozen=True)
class ServiceEntry:
    """An instance of a service in the catalog."""

    id: str
    node: str
    host: str
    """The service's address, or else its node's."""
    port: int
    passing: bool
    """True if all of its checks and those of its node are passing."""
    status: str
    """The worst status of those checks: `passing`, `warning` or `critical`."""
    tags: tuple[str, ...]
    meta: dict[str, str] = field(hash=False)


@dataclass(frozen=True)
class Session:
    """A session, and the locks that it holds."""

    id: str
    name: str
    node: str
    datacenter: str
    ttl: timedelta | None
    behavior: str
    """What happens to its keys when it ends: `release` or `delete`."""
    lock_delay: timedelta
    keys: tuple[str, ...]
    """The keys whose locks it holds."""


def session_from(fields: Json) -> Session:
    return Session(
        id=fields["id"],
        name=fields["name"],
        node=fields["node"],
        datacenter=fields["datacenter"],
        ttl=parse_duration(fields["ttl"]) if fields.get("ttl") else None,
        behavior=fields["behavior"],
        lock_delay=parse_duration(fields["lock_delay"]),
        keys=tuple(fields["keys"]),
    )


def _entry(fields: Json) -> ServiceEntry:
    statuses = {check["status"] for check in fields["checks"]}
    return ServiceEntry(
        id=fields["id"],
        node=fields["node"],
        host=fields["host"],
        port=fields["port"],
        passing=fields["passing"],
        status=next(
            (status for status in ("critical", "warning") if status in statuses), "passing"
        ),
        tags=tuple(fields["tags"]),
        meta=dict(fields["meta"]),
    )


class CommittedData:
    """Every write that a server has applied, whether or not its client got a response.

    Reading it sends no request to Consul, takes no virtual time and ignores ACLs. It works
    without a leader.
    """

    def __init__(self, read: Callable[..., Json]) -> None:
        self._read = read

    def pair(self, key: str) -> Pair | None:
        """Returns a key's value and lock, or `None` if the key doesn't exist."""
        return next((pair for pair in self.pairs(key) if pair.key == key), None)

    def pairs(self, prefix: str = "") -> list[Pair]:
        """Returns the pairs whose keys begin with the prefix, sorted by key."""
        found = self._read(prefix=prefix)["keys"]
        return [Pair(**{**pair, "value": b64decode(pair["value"])}) for pair in found]

    def sessions(self) -> list[str]:
        """Returns the IDs of all sessions, sorted."""
        return list(self._read()["sessions"])

    def instances(self, service: str, *, passing_only: bool = False) -> list[ServiceEntry]:
        """Returns the instances of a service, sorted by node and ID."""
        entries = map(_entry, self._read(service=service, details=True)["instances"])
        return [entry for entry in entries if entry.passing or not passing_only]
