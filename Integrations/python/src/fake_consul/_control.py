# SPDX-License-Identifier: MIT
"""Client for the simulation's control API, which faults never affect."""

from __future__ import annotations

import json
from abc import ABC, abstractmethod
from typing import Any
from urllib.parse import urlencode

from ._http import Response, request
from ._process import Process
from ._values import to_json
from ._waiting import blocks_loop, running_loop
from .errors import FakeConsulError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

Json = dict[str, Any]

# Advancing the clock by years takes a while. All other requests are much faster.
_TIMEOUT = 300

# The virtual time for which a call may block an event loop. It suffices for a write, but not for an
# election. The speed of the machine doesn't matter.
_LOOP_LIMIT = "500ms"


class Rejected(FakeConsulError):
    """The control API responded with an error."""


class NotFound(Rejected):
    """There is no such instance, session or fault."""


class Control(ABC):
    def call(
        self,
        method: str,
        path: str,
        body: Json | None = None,
        *,
        query: Json | None = None,
        waits: str | None = None,
    ) -> Any:
        """Returns the response's JSON. If the request can wait, `waits` names the user's call."""
        parameters = _encode(query or {})
        target = "/sim/v1" + path + (parameters and "?" + parameters)
        fields = None if body is None else to_json(without_none(body))
        status, text = self._send(method, target, fields, waits)
        if status != 200:
            raise (NotFound if status == 404 else Rejected)(text.strip())
        return json.loads(text)

    @abstractmethod
    def _send(
        self, method: str, target: str, body: Json | None, waits: str | None
    ) -> tuple[int, str]:
        """Returns the status and the body of the response."""


class HTTPControl(Control):
    def __init__(self, address: str, process: Process) -> None:
        self._address = address
        self._process = process

    def request(self, method: str, target: str, body: bytes | None, waits: str | None) -> Response:
        """Returns any response. Raises instead of keeping an event loop waiting."""
        self._process.require_running()
        headers = {"X-Sim-Token": self._process.environment.get("CONSUL_SIM_TOKEN", "")}
        if waits and running_loop():
            headers["X-Sim-Within"] = _LOOP_LIMIT

        try:
            response = request(self._address, method, target, body, headers, _TIMEOUT)
        except OSError as error:
            raise FakeConsulError(
                f"The simulation is not responding ({error}). {self._process.explain()}"
            ) from None

        if waits and response.status == 408:
            raise blocks_loop(waits)
        return response

    def _send(
        self, method: str, target: str, body: Json | None, waits: str | None
    ) -> tuple[int, str]:
        data = None if body is None else json.dumps(body).encode()
        response = self.request(method, target, data, waits)
        return response.status, response.body.decode(errors="replace")


def _encode(query: Json) -> str:
    """Repeats the parameter of a list."""
    fields = to_json(without_none(query)).items()
    return urlencode([(k, json.dumps(v) if isinstance(v, bool) else v) for k, v in fields], True)


def without_none(fields: Json | None) -> Json:
    """Returns the fields that are not `None`."""
    return {name: value for name, value in (fields or {}).items() if value is not None}
