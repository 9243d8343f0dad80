# SPDX-License-Identifier: MIT
"""The KV store as a dictionary."""

from __future__ import annotations

import json
from collections.abc import Iterator, MutableMapping
from typing import Callable

from ._http import Response
from ._values import path_text, require_type
from ._waiting import async_form, in_background
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


class KV(MutableMapping[str, bytes]):
    """The KV store as a dictionary. Requests go to the leader, so other agents may be down.

    For example:

        consul_agent.kv["config/color"] = "blue"
        assert consul_agent.kv["config/color"] == b"blue"

    A key is missing only if Consul responds with 404. Any other error raises `FakeConsulError`.
    During an election, a call waits for the new leader. On a running asyncio loop, it raises
    instead: await `get_async`, `put_async`, `delete_async`, `keys_async` or `clear_async`.
    """

    def __init__(self, request_leader: Callable[[str, str, bytes | None, str], Response]) -> None:
        self._request_leader = request_leader

    def __getitem__(self, key: str) -> bytes:
        if (value := self._get(key, "kv.get")) is None:
            raise KeyError(key)
        return value

    def __setitem__(self, key: str, value: str | bytes) -> None:
        self.put(key, value)

    def __delitem__(self, key: str) -> None:
        self.delete(key)

    def __iter__(self) -> Iterator[str]:
        response = self._read("?keys&consistent", "kv.keys")
        return iter([] if response.status == 404 else json.loads(response.body))

    def __len__(self) -> int:
        return len(list(iter(self)))

    def __repr__(self) -> str:
        return repr(dict(self))

    def put(self, key: str, value: str | bytes) -> None:
        """Writes a key, as `kv[key] = value` does."""
        require_type(value, (str, bytes, bytearray, memoryview), "A value must be text or bytes")
        data = value.encode() if isinstance(value, str) else bytes(value)
        self._write("PUT", path_text(key, "A key"), data, "kv.put")

    def delete(self, key: str) -> None:
        """Deletes a key, as `del kv[key]` does. Raises `KeyError` if it is missing."""
        if self._get(key, "kv.delete") is None:
            raise KeyError(key)
        self._write("DELETE", path_text(key, "A key"), None, "kv.delete")

    def clear(self) -> None:
        """Deletes all keys."""
        self._write("DELETE", "?recurse", None, "kv.clear")

    put_async = async_form(put)
    delete_async = async_form(delete)
    clear_async = async_form(clear)

    async def get_async(self, key: str, default: bytes | None = None) -> bytes | None:
        """Like `get`, but lets other asyncio tasks run."""
        return await in_background(lambda: self.get(key, default))

    async def keys_async(self) -> list[str]:
        """Returns the keys, and lets other asyncio tasks run."""
        return await in_background(lambda: list(iter(self)))

    def _get(self, key: str, waits: str) -> bytes | None:
        response = self._read(path_text(key, "A key") + "?raw&consistent", waits)
        return None if response.status == 404 else response.body

    def _read(self, target: str, waits: str) -> Response:
        response = self._request_leader("GET", "/v1/kv/" + target, None, waits)
        if response.status not in (200, 404):
            raise _error("GET", target, response)
        return response

    def _write(self, method: str, target: str, value: bytes | None, waits: str) -> None:
        response = self._request_leader(method, "/v1/kv/" + target, value, waits)
        if response.status != 200 or response.body.strip() != b"true":
            raise _error(method, target, response)


def _error(method: str, target: str, response: Response) -> FakeConsulError:
    text = response.body.decode(errors="replace")
    return FakeConsulError(f"{method} /v1/kv/{target}: {response.status} {text}")
