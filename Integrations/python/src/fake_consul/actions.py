# SPDX-License-Identifier: MIT
"""Actions: what a wire rule does to a request, its response or its connection.

For example, `consul_agent.faults.wire(actions.delay("2s"), path="/v1/kv/*", count=3)`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ._values import Duration, duration_text


@dataclass(frozen=True)
class Action:
    """An action's name in a wire rule, and its settings."""

    name: str
    settings: dict[str, Any] = field(default_factory=dict)


def _action(name: str, **settings: Any) -> Action:
    return Action(name, {key: value for key, value in settings.items() if value is not None})


# Time


def delay(duration: Duration) -> Action:
    """Delays the response. Consul executes the request at once; `hold` delays that too."""
    return _action("delay", fixed=duration_text(duration))


def random_delay(shortest: Duration, longest: Duration) -> Action:
    """Delays the response by a random time in this range."""
    return _action("delay", **{"from": duration_text(shortest), "to": duration_text(longest)})


def normal_delay(mean: Duration, deviation: Duration) -> Action:
    """Delays the response by a normally distributed random time."""
    return _action("delay", mean=duration_text(mean), deviation=duration_text(deviation))


def hold(at_most: Duration | None = None) -> Action:
    """Holds the request before Consul executes it, until the rule ends or `at_most` has passed.

    The rule's `held()` counts the waiting requests.
    """
    return _action("hold", at_most=duration_text(at_most))


def drip(size: int, every: Duration) -> Action:
    """Sends the body in chunks of `size` bytes."""
    return _action("drip", bytes=size, every=duration_text(every))


# Replaced responses


def respond(status: int, body: str = "", headers: dict[str, str] | None = None) -> Action:
    """Sends this response, with the headers that Consul adds to every response."""
    return _action("respond", status=status, body=body, headers=headers)


def html_page(status: int = 502) -> Action:
    """Sends the HTML error page of a proxy between client and agent."""
    return _action("html_page", status=status)


def acl_not_found() -> Action:
    """Responds with `403 ACL not found`."""
    return _action("acl_not_found")


def rate_limit(per_second: int = 0, kind: str = "server") -> Action:
    """Rejects requests above a rate. `kind` selects the limit: `server`, `leader` or `rpc`."""
    return _action("rate_limit", per_second=per_second, kind=kind)


# Blocking queries


def respond_early(after: Duration = "1ms") -> Action:
    """Makes blocking queries return after this time, even if nothing has changed."""
    return _action("respond_early", after=duration_text(after))


def invalidate_token(after: Duration = 0, reply: str = "forbidden") -> Action:
    """Deletes the token of a waiting blocking query. `reply` is `forbidden` or `empty_list`."""
    return _action("invalidate_token", after=duration_text(after), **{"as": reply})


# Modified responses


def stale_response() -> Action:
    """Repeats the first response that the rule saw for each request, ignoring later changes."""
    return _action("stale_response")


def acl_filter() -> Action:
    """Acts as if the token could read nothing: lists are empty, and single keys are denied."""
    return _action("acl_filter")


def empty_list() -> Action:
    """Returns empty lists, and 404 for keys."""
    return _action("empty_list")


def index_zero() -> Action:
    """Sets `X-Consul-Index` to 0."""
    return _action("index_zero")


def index_back(by: int = 1) -> Action:
    """Makes `X-Consul-Index` go backwards."""
    return _action("index_back", by=by)


def drop_headers(*names: str) -> Action:
    """Removes headers."""
    return _action("drop_headers", names=list(names))


def set_headers(headers: dict[str, str]) -> Action:
    """Sets headers."""
    return _action("set_headers", headers=headers)


def truncate_body(after_bytes: int | None = None) -> Action:
    """Truncates the body, by default in the middle. The response is still valid HTTP."""
    return _action("truncate_body", after_bytes=after_bytes)


def cut_gzip() -> Action:
    """Truncates a compressed body. Clients that don't accept gzip get the full response."""
    return _action("cut_gzip")


# Connections


def reset(after_bytes: int | None = None) -> Action:
    """Resets the connection before the response, or after some bytes of its body."""
    return _action("reset", after_bytes=after_bytes)


def empty_reply() -> Action:
    """Closes the connection without a response."""
    return _action("empty_reply")


def garbage(size: int = 64) -> Action:
    """Sends random bytes instead of HTTP."""
    return _action("garbage", bytes=size)


def wrong_length(by: int) -> Action:
    """Makes `Content-Length` too large by this many bytes, or too small if negative."""
    return _action("wrong_length", by=by)


def hang() -> Action:
    """Never responds. Connections that are still waiting when the rule ends are reset."""
    return _action("hang")


def refuse() -> Action:
    """Closes an agent's port. A rule with this action can only match on the agent."""
    return _action("refuse")
