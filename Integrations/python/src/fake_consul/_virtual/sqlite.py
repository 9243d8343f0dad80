# SPDX-License-Identifier: MIT
"""Lets an SQLite transaction wait for another in virtual time. SQLite would block all threads."""

from __future__ import annotations

import os
import re
import sqlite3
from contextlib import suppress
from sqlite3 import connect as _real_connect
from typing import Any, Callable
from weakref import WeakSet, ref

from .current import current_run
from .scheduler import Thread, local

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

_DEFAULT_TIMEOUT = 5
_FACTORY_POSITION = 4
_DEFERRED = re.compile(r"\s*begin(?!\s+(immediate|exclusive))", re.IGNORECASE)
_READ = re.compile(r"\s*(select|pragma|commit|end|rollback)", re.IGNORECASE)


class _Connection(sqlite3.Connection):
    """Unlike its base class, it supports weak references."""


class _Transactions:
    """Follows the statements of one connection to a file."""

    def __init__(self, connection: sqlite3.Connection, path: str, timeout: float) -> None:
        self._connection = ref(connection)
        self._path = path
        self._timeout = timeout
        self._writer: Thread | None = None

    def before_statement(self, statement: str) -> None:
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
            if (connection := self._connection()) and connection.in_transaction:
                return self._writer
        return None

    def _rival(self) -> Thread | None:
        holders = (each._lock_holder() for each in _open if each._path == self._path)
        return next(filter(None, holders), None)


_open: WeakSet[_Transactions] = WeakSet()


def _connect(database: Any, *args: Any, **options: Any) -> sqlite3.Connection:
    if len(args) <= _FACTORY_POSITION:
        options.setdefault("factory", _Connection)
    connection: sqlite3.Connection = _real_connect(database, *args, **options)

    path = os.path.realpath(os.fsdecode(database).removeprefix("file:").partition("?")[0])
    if os.path.isfile(path) and hasattr(connection, "__weakref__"):
        timeout = args[0] if args else options.get("timeout", _DEFAULT_TIMEOUT)
        _open.add(transactions := _Transactions(connection, path, timeout))
        connection.set_trace_callback(transactions.before_statement)
    return connection


FUNCTIONS: dict[tuple[Any, str], Callable[..., Any]] = {(sqlite3, "connect"): _connect}
