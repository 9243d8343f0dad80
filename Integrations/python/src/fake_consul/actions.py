# SPDX-License-Identifier: MIT
"""What a rule on the wire does to a request, its answer or its connection.

For example, `consul.wire.add(actions.delay("2s"), path="/v1/kv/*", count=3)`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ._values import Duration, duration_text


@dataclass(frozen=True)
class Action:
    """An action by its name in `/sim/v1/wire`, and its settings."""

    name: str
    settings: dict[str, Any] = field(default_factory=dict)


def _action(name: str, **settings: Any) -> Action:
    return Action(name, {key: value for key, value in settings.items() if value is not None})


# Time


def delay(duration: Duration) -> Action:
    """The answer comes later."""
    return _action("delay", fixed=duration_text(duration))


def random_delay(shortest: Duration, longest: Duration) -> Action:
    """The answer comes later by a random time between the two."""
    return _action("delay", **{"from": duration_text(shortest), "to": duration_text(longest)})


def normal_delay(mean: Duration, deviation: Duration) -> Action:
    """The answer comes later by a random time with a normal distribution."""
    return _action("delay", mean=duration_text(mean), deviation=duration_text(deviation))


def drip(size: int, every: Duration) -> Action:
    """The body arrives in pieces of `size` bytes."""
    return _action("drip", bytes=size, every=duration_text(every))


# Answers that do not come from Consul


def respond(status: int, body: str = "", headers: dict[str, str] | None = None) -> Action:
    """This answer, with the headers that Consul puts on every one."""
    return _action("answer", status=status, body=body, headers=headers)


def html_page(status: int = 502) -> Action:
    """The HTML error page of a proxy between client and agent."""
    return _action("html_page", status=status)


def acl_not_found() -> Action:
    """`403 ACL not found`."""
    return _action("acl_not_found")


def rate_limit(per_second: int = 0, kind: str = "server") -> Action:
    """Refuses what a client sends beyond a rate. `kind` is the limit that it meets: `server`, `leader` or `rpc`."""
    return _action("rate_limit", per_second=per_second, kind=kind)


# Blocking queries


def respond_early(after: Duration = "1ms") -> Action:
    """Blocking queries are answered after this time even if nothing has changed."""
    return _action("answer_early", after=duration_text(after))


def token_dies(after: Duration = 0, reply: str = "forbidden") -> Action:
    """The token of a blocking query is deleted while it waits. The reply is `forbidden` or an `empty_list`."""
    return _action("token_dies", after=duration_text(after), **{"as": reply})


# Consul's answer, changed


def stale_response() -> Action:
    """Repeats the first answer that the rule saw for each request, whatever has changed since."""
    return _action("stale_answer")


def acl_filter() -> Action:
    """Answers reads as if the token could read nothing: lists are empty, and single keys are denied."""
    return _action("acl_filter")


def empty_list() -> Action:
    """Lists are empty, and keys are not found."""
    return _action("empty_list")


def index_zero() -> Action:
    """`X-Consul-Index` is 0."""
    return _action("index_zero")


def index_back(by: int = 1) -> Action:
    """`X-Consul-Index` goes backwards."""
    return _action("index_back", by=by)


def drop_headers(*names: str) -> Action:
    """Leaves out headers."""
    return _action("drop_headers", names=list(names))


def set_headers(headers: dict[str, str]) -> Action:
    """Sets headers."""
    return _action("set_headers", headers=headers)


def truncate_body(after_bytes: int | None = None) -> Action:
    """The JSON ends too early, in the middle unless you say where. `Content-Length` agrees."""
    return _action("truncate_body", after_bytes=after_bytes)


def cut_gzip() -> Action:
    """The end of a compressed body is missing. Clients that do not accept gzip get the whole answer."""
    return _action("cut_gzip")


# Connections


def reset(after_bytes: int | None = None) -> Action:
    """Resets the connection before the answer, or after some bytes of its body."""
    return _action("reset", after_bytes=after_bytes)


def empty_reply() -> Action:
    """Closes the connection without an answer."""
    return _action("empty_reply")


def garbage(size: int = 64) -> Action:
    """Sends random bytes in place of HTTP."""
    return _action("garbage", bytes=size)


def wrong_length(by: int) -> Action:
    """`Content-Length` promises this many bytes too many; too few if negative."""
    return _action("wrong_length", by=by)


def hang() -> Action:
    """Never answers. Clients that still wait when the rule ends are reset."""
    return _action("hang")


def refuse() -> Action:
    """Closes an agent's port. Such a rule can match nothing but an agent."""
    return _action("refuse")
