# SPDX-License-Identifier: MIT
"""The KV store as a dictionary."""

from __future__ import annotations

import json
from collections.abc import Iterator, MutableMapping
from typing import Callable
from urllib.parse import quote

from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class KV(MutableMapping[str, bytes]):
    """The KV store as a dictionary. Requests go to the leader, so other agents may be down.

    For example:

        consul.kv["config/color"] = "blue"
        assert consul.kv["config/color"] == b"blue"
    """

    def __init__(
        self, request_leader: Callable[[str, str, str | bytes | None], tuple[int, bytes]]
    ) -> None:
        self._request_leader = request_leader

    def __getitem__(self, key: str) -> bytes:
        status, value = self._call("GET", f"{quote(key)}?raw&consistent")
        if status == 404:
            raise KeyError(key)
        return value

    def __setitem__(self, key: str, value: str | bytes) -> None:
        self._call("PUT", quote(key), value)

    def __delitem__(self, key: str) -> None:
        if key not in self:
            raise KeyError(key)
        self._call("DELETE", quote(key))

    def __iter__(self) -> Iterator[str]:
        status, keys = self._call("GET", "?keys&consistent")
        return iter([] if status == 404 else json.loads(keys))

    def __len__(self) -> int:
        return len(list(iter(self)))

    def __repr__(self) -> str:
        return repr(dict(self))

    def _call(
        self, method: str, target: str, value: str | bytes | None = None
    ) -> tuple[int, bytes]:
        status, body = self._request_leader(method, "/v1/kv/" + target, value)
        if status not in (200, 404):
            raise FakeConsulError(
                f"{method} /v1/kv/{target}: {status} {body.decode(errors='replace')}"
            )
        return status, body
