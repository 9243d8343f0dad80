# SPDX-License-Identifier: MIT
"""Client for the simulation's control API, which faults never affect."""

from __future__ import annotations

import json
from abc import ABC, abstractmethod
from typing import Any
from urllib.parse import urlencode

from ._http import request
from ._process import Process
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

Json = dict[str, Any]

# Advancing the clock by years takes a while. All other requests are much faster.
_TIMEOUT = 300


class Rejected(FakeConsulError):
    """The control API responded with an error."""


class Control(ABC):
    def call(
        self, method: str, path: str, body: Json | None = None, *, query: Json | None = None
    ) -> Any:
        target = "/sim/v1" + path + ("?" + _encode(query) if query else "")
        status, text = self._send(method, target, None if body is None else without_none(body))
        if status != 200:
            raise Rejected(text.strip())
        return json.loads(text)

    def undo(self, fault_id: str) -> None:
        """Undoes a fault. Succeeds if it has already ended."""
        status, text = self._send("DELETE", f"/sim/v1/faults/{fault_id}", None)
        if status not in (200, 404):
            raise Rejected(text.strip())

    @abstractmethod
    def _send(self, method: str, target: str, body: Json | None) -> tuple[int, str]:
        """Returns the status and the body of the response."""


class HTTPControl(Control):
    def __init__(self, address: str, process: Process) -> None:
        self._address = address
        self._process = process

    def _send(self, method: str, target: str, body: Json | None) -> tuple[int, str]:
        self._process.require_running()
        try:
            text = None if body is None else json.dumps(body)
            response = request(
                self._address,
                method,
                target,
                text,
                timeout=_TIMEOUT,
                token=self._process.environment.get("CONSUL_SIM_TOKEN", ""),
                token_header="X-Sim-Token",
            )
        except OSError as error:
            raise FakeConsulError(
                f"The simulation is not responding ({error}). {self._process.explain()}"
            ) from None
        return response.status, response.body.decode()


def _encode(query: Json) -> str:
    """Repeats the parameter of a list."""
    fields = without_none(query).items()
    return urlencode([(k, json.dumps(v) if isinstance(v, bool) else v) for k, v in fields], True)


def without_none(fields: Json | None) -> Json:
    """Returns the fields that are not `None`."""
    return {name: value for name, value in (fields or {}).items() if value is not None}
