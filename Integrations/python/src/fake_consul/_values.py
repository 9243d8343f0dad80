# SPDX-License-Identifier: MIT
"""Checks the user's values, and converts them to and from the simulation's format."""

from __future__ import annotations

import os
import re
import reprlib
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta, timezone
from numbers import Integral, Real
from typing import Any, TypeVar, Union, cast
from urllib.parse import quote

from ._agent import Agent

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

T = TypeVar("T")

Duration = Union[str, float, timedelta]
"""A duration: `"1m30s"`, a number of seconds, or a `timedelta`."""

Query = dict[str, Union[str, bool]]
"""Query parameters to match: a value, `True` if it must be present, or `False` if absent."""

_UNITS = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}
_PART = r"([0-9]+\.?[0-9]*|\.[0-9]+)(h|ms|us|µs|ns|m|s)"
_DURATION_RULE = 'A duration must be a number of seconds, a timedelta, or text such as "1m30s"'


def require_type(value: object, kind: type | tuple[type, ...], rule: str) -> None:
    if not isinstance(value, kind):
        raise TypeError(f"{rule}, not {reprlib.repr(value)}.")


def require_list(value: object, name: str) -> None:
    """Rejects a text, whose letters would become the items."""
    if isinstance(value, (str, bytes, os.PathLike)):
        raise TypeError(f"{name} must be a list, such as [{value!r}].")


def as_list(items: Iterable[T]) -> list[T]:
    """Returns the items as a list. A single name or agent stands for itself."""
    return [cast(T, items)] if isinstance(items, (str, Agent)) else list(items)


def path_text(value: str, name: str) -> str:
    """Returns a key or an ID as a part of a URL."""
    require_type(value, (str, bytes), f"{name} must be text")
    return quote(value)


def to_json(value: object, name: str = "") -> Any:
    """Returns a value in the types of JSON. The simulation checks whether it suits its field."""
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, Real):
        return int(value) if isinstance(value, Integral) else float(value)
    if isinstance(value, Agent):
        return value.name
    if isinstance(value, (bytes, bytearray)):
        try:
            return value.decode()
        except UnicodeDecodeError:
            raise ValueError(f"{name} must be text in UTF-8.") from None
    if isinstance(value, Mapping):
        return {str(to_json(key, name)): to_json(item, str(key)) for key, item in value.items()}
    if isinstance(value, (set, frozenset)):  # The order of a set differs from run to run.
        return sorted((to_json(item, name) for item in value), key=str)
    if isinstance(value, Iterable):
        return [to_json(item, name) for item in value]
    raise TypeError(f"{name} must be text, a number, a list or a dictionary, not {value!r}.")


def to_seconds(duration: Duration) -> float:
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, str):
        require_type(duration, Real, _DURATION_RULE)
        return float(duration)
    if not re.fullmatch(f"-?(0|({_PART})+)", duration):
        raise ValueError(f"{_DURATION_RULE}, not {duration!r}.")

    seconds = sum(float(number) * _UNITS[unit] for number, unit in re.findall(_PART, duration))
    return -seconds if duration.startswith("-") else seconds


def duration_text(duration: Duration | None) -> str | None:
    if duration is None or isinstance(duration, str):
        return duration
    return f"{to_seconds(duration):.9f}".rstrip("0").rstrip(".") + "s"


def parse_duration(text: str) -> timedelta:
    return timedelta(seconds=to_seconds(text))


def time_text(time: datetime | None) -> str | None:
    if time is None:
        return None
    require_type(time, datetime, "A time must be a datetime, such as clock.now()")
    return time.astimezone(timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def parse_time(text: str) -> datetime:
    """Parses an RFC 3339 time in UTC. Truncates to microseconds, the precision of `datetime`."""
    whole, _, fraction = text.rstrip("Z").partition(".")
    microseconds = int(fraction[:6].ljust(6, "0"))
    return datetime.fromisoformat(whole).replace(microsecond=microseconds, tzinfo=timezone.utc)
