# SPDX-License-Identifier: MIT
"""The KV store as a dictionary."""

from __future__ import annotations

import json
from collections.abc import Iterator, MutableMapping
from typing import Callable
from urllib.parse import quote

from ._http import Response
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class KV(MutableMapping[str, bytes]):
    """The KV store as a dictionary. Requests go to the leader, so other agents may be down.

    For example:

        consul_agent.kv["config/color"] = "blue"
        assert consul_agent.kv["config/color"] == b"blue"

    A key is missing only if Consul responds with 404. Any other error raises `FakeConsulError`.
    """

    def __init__(
        self,
        request_leader: Callable[[str, str, str | bytes | None], Response],
        token: Callable[[], str],
    ) -> None:
        self._request_leader = request_leader
        self._token = token

    def __getitem__(self, key: str) -> bytes:
        response = self._read(f"{quote(key)}?raw&consistent")
        if response.status == 404:
            raise KeyError(key)
        return response.body

    def __setitem__(self, key: str, value: str | bytes) -> None:
        self._write("PUT", quote(key), value)

    def __delitem__(self, key: str) -> None:
        if key not in self:
            raise KeyError(key)
        self._write("DELETE", quote(key))

    def __iter__(self) -> Iterator[str]:
        response = self._read("?keys&consistent")
        if response.status == 404:
            return iter([])
        if self._may_be_filtered(response):
            raise FakeConsulError(
                "The keys can't be listed, because ACLs hide keys from this token. "
                "Set acl.tokens.initial_management."
            )
        keys: list[str] = json.loads(response.body)
        return iter(keys)

    def __len__(self) -> int:
        return len(list(iter(self)))

    def __repr__(self) -> str:
        return repr(dict(self))

    def clear(self) -> None:
        """Deletes all keys."""
        self._write("DELETE", "?recurse")

    def _may_be_filtered(self, response: Response) -> bool:
        if response.headers["X-Consul-Results-Filtered-By-ACLs"] == "true":
            return True
        if self._token() or response.headers["X-Consul-Default-ACL-Policy"] != "deny":
            return False
        # Consul omits the first header for requests without a token, so check whether they may
        # read an arbitrary key.
        return self._read("fake-consul-acl-check", accepted=(200, 403, 404)).status == 403

    def _read(self, target: str, accepted: tuple[int, ...] = (200, 404)) -> Response:
        response = self._request_leader("GET", "/v1/kv/" + target, None)
        if response.status not in accepted:
            raise _error("GET", target, response)
        return response

    def _write(self, method: str, target: str, value: str | bytes | None = None) -> None:
        response = self._request_leader(method, "/v1/kv/" + target, value)
        if response.status != 200 or response.body.strip() != b"true":
            raise _error(method, target, response)


def _error(method: str, target: str, response: Response) -> FakeConsulError:
    text = response.body.decode(errors="replace")
    return FakeConsulError(f"{method} /v1/kv/{target}: {response.status} {text}")
