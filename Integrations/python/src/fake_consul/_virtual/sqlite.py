# SPDX-License-Identifier: MIT
"""Lets an SQLite transaction wait for another in virtual time. SQLite would block all threads."""

from __future__ import annotations

import os
import re
import sqlite3
from contextlib import suppress
from functools import cache
from sqlite3 import connect as _real_connect
from typing import Any, Callable
from weakref import WeakSet

from .current import current_run
from .scheduler import Thread, local

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_DEFAULT_TIMEOUT = 5
_FACTORY_POSITION = 5
_DEFERRED = re.compile(r"\s*begin(?!\s+(immediate|exclusive))", re.IGNORECASE)
_READ = re.compile(r"\s*(select|pragma|commit|end|rollback)", re.IGNORECASE)


class _Cursor(sqlite3.Cursor):
    connection: _Connection

    def execute(self, sql: str, /, *args: Any, **options: Any) -> Any:
        self.connection.wait_for_lock(sql)
        return super().execute(sql, *args, **options)

    def executemany(self, sql: str, /, *args: Any, **options: Any) -> Any:
        self.connection.wait_for_lock(sql)
        return super().executemany(sql, *args, **options)

    def executescript(self, sql: str, /) -> Any:
        self.connection.wait_for_lock("begin immediate")
        return super().executescript(sql)


@cache
def _cursor_class(base: type) -> Any:
    return type(base.__name__, (_Cursor, base), {})


class _Connection(sqlite3.Connection):
    """Waits before it calls SQLite. In a callback, it would hold the connection's real mutex."""

    def __init__(self, database: Any, *args: Any, **options: Any) -> None:
        super().__init__(database, *args, **options)
        self._path = os.path.realpath(os.fsdecode(database).removeprefix("file:").partition("?")[0])
        self._timeout = args[0] if args else options.get("timeout", _DEFAULT_TIMEOUT)
        self._writer: Thread | None = None
        if os.path.isfile(self._path):
            _connections.add(self)

    def cursor(self, factory: Any = sqlite3.Cursor) -> Any:
        return super().cursor(_cursor_class(factory) if isinstance(factory, type) else factory)

    def execute(self, *args: Any) -> Any:
        return self.cursor().execute(*args)

    def executemany(self, *args: Any) -> Any:
        return self.cursor().executemany(*args)

    def executescript(self, *args: Any) -> Any:
        return self.cursor().executescript(*args)

    def wait_for_lock(self, statement: str) -> None:
        self._writer = self._lock_holder()
        if self._writer or _DEFERRED.match(statement) or _READ.match(statement):
            return

        scheduler = current_run().scheduler
        if self._rival() not in (None, local.thread) and not scheduler.is_checking:
            scheduler.wait(lambda: not self._rival(), self._timeout)
            if rival := self._rival():
                scheduler.reject(
                    f"needs the SQLite lock that {rival.process} still holds",
                    "File locks are not simulated. Commit before you sleep or send a request.",
                )
        self._writer = local.thread

    def _lock_holder(self) -> Thread | None:
        with suppress(sqlite3.ProgrammingError):  # It is closed.
            if self._writer and self.in_transaction:
                return self._writer
        return None

    def _rival(self) -> Thread | None:
        others = (each for each in _connections if each is not self and each._path == self._path)
        return next(filter(None, (each._lock_holder() for each in others)), None)


_connections: WeakSet[_Connection] = WeakSet()


def _connect(*args: Any, **options: Any) -> Any:
    if len(args) <= _FACTORY_POSITION:
        options.setdefault("factory", _Connection)
    return _real_connect(*args, **options)


FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {(sqlite3, "connect"): _connect}
