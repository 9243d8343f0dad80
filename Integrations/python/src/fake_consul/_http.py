# SPDX-License-Identifier: MIT
"""A minimal HTTP client. Unlike `urllib`, it never uses a proxy."""

from __future__ import annotations

import http.client

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# Advancing the clock by years takes a while. All other requests are much faster.
_TIMEOUT = 300


def request(
    address: str, method: str, target: str, body: str | bytes | None = None, *, token: str = ""
) -> tuple[int, bytes]:
    """Returns the response's status and body. Raises `OSError` if there is no response."""
    connection = http.client.HTTPConnection(address, timeout=_TIMEOUT)
    try:
        data = body.encode() if isinstance(body, str) else body
        connection.request(method, target, data, {"X-Consul-Token": token})
        response = connection.getresponse()
        return response.status, response.read()
    except http.client.HTTPException as error:
        raise ConnectionError(repr(error)) from error
    finally:
        connection.close()
