# SPDX-License-Identifier: MIT
"""The replacements for those parts of common libraries that bypass the standard library."""

from __future__ import annotations

import gc
import io
import logging
import os
import sys
from contextlib import suppress
from importlib import import_module
from os import getpid as _real_getpid
from typing import Any, Callable

from .current import current_run, rejection
from .endpoint import LOCALHOST
from .loop import Loop
from .network import outside_advice

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.

# What common libraries import at their first use. Otherwise, each run would pay for that.
_LAZY_IMPORTS = {
    "httpx": ("httpcore", "anyio._backends._asyncio"),
    "uvicorn": ("uvicorn.protocols.http.auto",),
}


def preload() -> None:
    for library, modules in _LAZY_IMPORTS.items():
        for module in modules if library in sys.modules else ():
            with suppress(ImportError):
                import_module(module)


def _adapt_dnspython(module: Any) -> None:
    base = getattr(module, "BaseResolver", module.Resolver)
    with suppress(module.NoResolverConfiguration):
        real = module.Resolver()
        servers, search = real.nameservers, real.search
        # A module may have created a resolver when it was imported.
        for each in gc.get_referrers(*base.__subclasses__(), base):
            if issubclass(type(each), base) and each.nameservers == servers:
                each.nameservers = [LOCALHOST]
            if issubclass(type(each), base) and each.search == search:
                each.search = []

    read = base.read_resolv_conf
    base.read_resolv_conf = lambda self, f: read(
        self, io.StringIO(f"nameserver {LOCALHOST}") if f == "/etc/resolv.conf" else f
    )


def _adapt_aiohttp(module: Any) -> None:
    """If aiodns is installed, the default is c-ares, which has its own thread and sockets."""
    module.AsyncResolver.__new__ = lambda *_, **__: module.ThreadedResolver()


def _adapt_uvloop(module: Any) -> None:
    """If it is installed, uvicorn uses it by default."""
    module.Loop.__new__ = lambda kind: Loop()
    module.Loop = Loop


def _adapt_psutil(module: Any) -> None:
    """The kernel doesn't know a simulated PID, so a process measures the whole interpreter."""
    real = module.Process.__init__
    module.Process.__init__ = lambda self, pid=None: real(
        self, _real_getpid() if pid in (None, os.getpid()) else pid
    )


def _adapt_psycopg2(module: Any) -> None:
    """libpq opens its own sockets, so this applies `allow_outside`."""
    real = module.connect

    def connect(dsn: Any = None, *args: Any, **options: Any) -> Any:
        settings = {**module.extensions.parse_dsn(dsn or ""), **options}
        host = settings.get("hostaddr") or settings.get("host") or os.getenv("PGHOST", "localhost")
        port = str(settings.get("port") or os.getenv("PGPORT", "5432")).partition(",")[0]
        host = host.partition(",")[0]
        path = host.startswith("/") and f"{host}/.s.PGSQL.{port}"
        if not current_run().allowlist.has(path or (host, int(port))):
            text = path or f"{host}:{port}"
            current_run().scheduler.reject(
                f"connected to {text} with psycopg2", outside_advice(text)
            )
        return real(dsn, *args, **options)

    module.connect = connect


def _adapt_logging(module: Any) -> None:
    """A program's records also go to the test's handlers, such as that of `caplog`."""
    real = module.Logger.callHandlers

    def call_handlers(logger: Any, record: Any) -> None:
        real(logger, record)
        for handler in logging.root.handlers:
            if record.levelno >= handler.level and type(handler) is not logging.StreamHandler:
                handler.handle(record)

    if module is not logging:
        module.Logger.callHandlers = call_handlers


def _unsupported(library: str, advice: str, *names: str) -> Callable[[Any], None]:
    """Returns an adapter that rejects calls of these functions and methods."""

    def adapt(module: Any) -> None:
        for name in names:
            kind, _, function = name.rpartition(".")
            owner = getattr(module, kind) if kind else module
            setattr(owner, function, rejection(f"used {library}", advice))

    return adapt


_OWN_LOOP = "It has its own event loop and sockets. Use threads or asyncio in this test."
_OWN_THREADS = "It has its own threads and sockets. Replace it with a fake."
_LOOKUPS = ("query", "search", "getaddrinfo", "getnameinfo", "gethostbyname", "gethostbyaddr")
_adapt_grpc = _unsupported("grpcio", _OWN_THREADS, "server", "insecure_channel", "secure_channel")

ADAPTERS: dict[str, Callable[[Any], None]] = {
    "aiohttp.resolver": _adapt_aiohttp,
    "dns.resolver": _adapt_dnspython,
    "gevent.hub": _unsupported("gevent", _OWN_LOOP, "Hub.__init__"),
    "gevent.monkey": _unsupported("gevent", _OWN_LOOP, "patch_all"),
    "grpc": _adapt_grpc,
    "grpc.aio": _adapt_grpc,
    "logging": _adapt_logging,
    "psutil": _adapt_psutil,
    "psycopg2": _adapt_psycopg2,
    "pycares": _unsupported(
        "c-ares, through aiodns or pycares",
        "It has its own sockets. Use loop.getaddrinfo or dns.asyncresolver in this test.",
        *(f"Channel.{name}" for name in _LOOKUPS),
    ),
    "trio": _unsupported("Trio", _OWN_LOOP, "run"),
    "uvloop": _adapt_uvloop,
}
"""The function that changes each module after its import."""
