# SPDX-License-Identifier: MIT
"""A minimal HTTP client. Unlike `urllib`, it never uses a proxy."""

from __future__ import annotations

import http.client
from typing import NamedTuple

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# The journal's checks ignore these requests, because they are not from the code under test.
_USER_AGENT = "fake-consul-helper"


class Response(NamedTuple):
    status: int
    body: bytes


def request(
    address: str,
    method: str,
    target: str,
    body: bytes | None,
    headers: dict[str, str],
    timeout: float,
) -> Response:
    """Returns the response. Raises `OSError` if there is none within `timeout` seconds."""
    connection = http.client.HTTPConnection(address, timeout=timeout)
    try:
        connection.request(method, target, body, {**headers, "User-Agent": _USER_AGENT})
        response = connection.getresponse()
        return Response(response.status, response.read())
    except http.client.HTTPException as error:
        raise ConnectionError(repr(error)) from error
    finally:
        connection.close()
