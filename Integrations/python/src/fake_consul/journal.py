# SPDX-License-Identifier: MIT
"""The journal of client requests and their outcomes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from ._control import Control, Json, without_none
from ._values import Duration, Query, duration_text, parse_duration, parse_time, time_text
from .errors import InconclusiveError

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_CAPACITY = 10_000


@dataclass(frozen=True)
class Request:
    """A request and its outcome."""

    number: int
    at: datetime
    agent: str
    client: str
    method: str
    """The HTTP method, or `DNS` for a DNS query, whose name is the path."""
    path: str
    query: str
    status: int | str | None
    """The HTTP status, or for DNS a name such as `NXDOMAIN`. `None` if there is no response."""
    request_index: int | None
    response_index: int | None
    duration: timedelta | None
    """Virtual time until the response."""
    blocked_for: timedelta | None
    """How long a blocking query waited for a change."""
    rule: str | None
    """The `id` of the wire rule that was applied, or the name of its named failure."""
    body: str | None
    """The request's body, with its secrets replaced.

    `None` if the journal doesn't have it. It keeps the newest 32 MiB, and none in simulation tests.
    """
    reason: str = ""
    """Why the request failed or was slow, such as Consul's error message. Else empty."""

    def __str__(self) -> str:
        target = self.path + ("?" + self.query if self.query else "")
        outcome = "no response" if self.status is None else str(self.status)
        took = "" if self.duration is None else f" in {self.duration.total_seconds():.3f}s"
        outcome += took + (self.reason and f", {self.reason}")
        return f"{self.at:%H:%M:%S.%f} {self.method} {target} at {self.agent}: {outcome}"


def _request(entry: Json) -> Request:
    def duration(name: str) -> timedelta | None:
        return parse_duration(entry[name]) if name in entry else None

    return Request(
        number=entry["number"],
        at=parse_time(entry["at"]),
        agent=entry["agent"],
        client=entry["client"],
        method=entry["method"],
        path=entry["path"],
        query=entry["query"],
        status=entry.get("status", entry.get("dns_status")),
        request_index=entry.get("request_index"),
        response_index=entry.get("response_index"),
        duration=duration("duration"),
        blocked_for=duration("blocked_for"),
        rule=entry.get("rule"),
        body=entry.get("body"),
        reason=entry["explanation"],
    )


class Journal:
    """The last 10,000 requests that clients sent to the agents, without those of your setup."""

    def __init__(self, control: Control) -> None:
        self._control = control

    def requests(
        self,
        *,
        method: str | None = None,
        path: str | None = None,
        agent: str | None = None,
        status: int | str | None = None,
        headers: Mapping[str, str] | None = None,
        body: str | None = None,
        since: datetime | None = None,
        limit: int | None = None,
    ) -> list[Request]:
        """Returns the requests that match all arguments, oldest first.

        `*` in a path is a wildcard. A status is a number, a class such as `"5xx"`, or for DNS a
        name such as `"NXDOMAIN"`. Each of the `headers` must have exactly that value, and the
        request's body must contain the text `body`. `limit` keeps only the newest requests.
        `since` is a virtual time, such as `clock.now()`.
        """
        query = {
            "method": method,
            "path": path,
            "agent": agent,
            "status": status,
            "header": [f"{name}:{value}" for name, value in (headers or {}).items()],
            "body": body,
            "since": time_text(since),
            "limit": _CAPACITY if limit is None else limit,
            "bodies": True,
        }
        return [_request(entry) for entry in self._control.call("GET", "/journal", query=query)]

    def verify(
        self,
        *,
        exactly: int | None = None,
        at_least: int | None = None,
        at_most: int | None = None,
        at_most_per_second: int | None = None,
        no_index_older_than: Duration | None = None,
        method: str | None = None,
        path: str | None = None,
        query: Query | None = None,
        agent: str | None = None,
        status: int | str | None = None,
        headers: Mapping[str, str] | None = None,
        body: str | None = None,
        since: datetime | None = None,
        allow_skipped_time: bool = False,
        allow_inconclusive: bool = False,
    ) -> str:
        """Raises `AssertionError` unless the matching requests meet the expectation.

        The filters are those of `requests`. Returns the evidence: `12 requests, 0 matching`.
        To pass an expectation of 0, a client must have sent a request at some time.

        Raises `InconclusiveError` if no request matches, if the journal has dropped some, or if a
        closed port may have hidden requests from a limit. With `allow_inconclusive`, it
        returns that reason.

        A client's timers miss the time that `clock.advance` skips, so a count is then inconclusive.
        Pass `allow_skipped_time=True` if your client would not have sent anything in that time.

        Pass exactly one expectation:

            consul_agent.journal.verify(exactly=1, method="PUT", path="/v1/kv/*")  # one write
            consul_agent.journal.verify(at_most_per_second=5)  # no retry storm
            consul_agent.journal.verify(no_index_older_than="10s")  # no blocking query is behind
        """
        match = {
            "method": method,
            "path": path,
            "query": query,
            "agent": agent,
            "status": status,
            "headers": dict(headers) if headers else None,
            "body": body,
            "since": time_text(since),
        }
        check = {
            "match": without_none(match),
            "exactly": exactly,
            "at_least": at_least,
            "at_most": at_most,
            "at_most_per_second": at_most_per_second,
            "no_index_older_than": duration_text(no_index_older_than),
        }
        options = "?allow_skipped_time=true" if allow_skipped_time else ""
        result = self._control.call("POST", "/journal/verify" + options, check)
        reason: str = result["reason"]
        if result["verdict"] == "failed":
            requests = (str(_request(entry)) for entry in result["violations"])
            raise AssertionError("\n  ".join([f"FAIL: {reason}", *requests]))
        if result["verdict"] != "passed" and not allow_inconclusive:
            if result.get("lacks_only_skipped_time"):
                advice = "If no client was waiting for a timer, pass allow_skipped_time=True."
            else:
                advice = "To accept that, pass allow_inconclusive=True."
            raise InconclusiveError(f"INCONCLUSIVE: {reason}. {advice}")
        return reason

    def clear(self) -> None:
        """Clears the journal."""
        self._control.call("DELETE", "/journal")
