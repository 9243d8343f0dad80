# SPDX-License-Identifier: MIT
"""Keeps libraries from using this machine's name servers, or sockets of their own."""

from __future__ import annotations

import gc
import io
import sys
from contextlib import suppress
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any, Callable

from .current import current_run
from .endpoint import LOCALHOST

__tracebackhide__ = True  # Hides this module's frames in pytest tracebacks.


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


def _adapt_pycares(module: Any) -> None:
    def reject(*_: object, **__: object) -> None:
        cure = "It has its own sockets. Use loop.getaddrinfo or dns.asyncresolver in this test."
        current_run().scheduler.reject("used c-ares, through aiodns or pycares", cure)

    for name in ("query", "search", "getaddrinfo", "getnameinfo", "gethostbyname", "gethostbyaddr"):
        setattr(module.Channel, name, reject)


def _reject_gevent(*_: object, **__: object) -> None:
    cure = "It has its own event loop and sockets. Use threads or asyncio in this test."
    current_run().scheduler.reject("used gevent", cure)


_ADAPTERS: dict[str, Callable[[Any], None]] = {
    "dns.resolver": _adapt_dnspython,
    "gevent.hub": lambda module: setattr(module.Hub, "__init__", _reject_gevent),
    "gevent.monkey": lambda module: setattr(module, "patch_all", _reject_gevent),
    "pycares": _adapt_pycares,
}


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _ADAPTERS[self.name](module)


class _Finder:
    """Adapts a library that a run imports. Importing them all in advance would slow every test."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in _ADAPTERS else None
        if spec and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _Loader(name, spec.loader.path)
        return spec


def install() -> None:
    sys.meta_path.insert(0, _Finder())
    for name, adapt in _ADAPTERS.items():
        if name in sys.modules:
            adapt(sys.modules[name])
