# SPDX-License-Identifier: MIT
"""The code under test. With `is_broken`, each client has one common bug."""

import ssl
import threading
from contextlib import suppress
from urllib.request import urlopen

import consul

ERRORS = (consul.ConsulException, OSError)


def healthy_ports(service, is_broken):
    _, entries = consul.Consul().health.service(service, passing=not is_broken)
    return sorted(entry["Service"]["Port"] for entry in entries)


def read(key, token=None):
    _, entry = consul.Consul(token=token).kv.get(key)
    return entry and entry["Value"]


def read_with_retries(key, is_broken):
    for _ in range(0 if is_broken else 3):
        with suppress(*ERRORS):
            return read(key)
    return read(key)


def read_or_default(url, key, default, is_broken):
    try:
        return urlopen(f"{url}/v1/kv/{key}?raw", timeout=None if is_broken else 0.5).read()
    except OSError:
        return default


def read_secret(token, is_broken):
    return read("secret/db", None if is_broken else token)


def read_setting(name, is_broken):
    return read(f"configs/{name}" if is_broken else f"config/{name}")


def read_securely(url, ca_file, key, is_broken):
    context = ssl.create_default_context(cafile=None if is_broken else ca_file)
    return urlopen(f"{url}/v1/kv/{key}?raw", context=context).read()


def announce(port, is_broken):
    check = None if is_broken else consul.Check.ttl("30s")
    consul.Consul().agent.service.register("api", port=port, check=check)


class Loop:
    """Repeats `step` on a thread during a `with` block."""

    def __init__(self, is_broken):
        self.is_broken = is_broken
        self.consul = consul.Consul()
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while not self.stopped.is_set():
            try:
                self.step()
            except ERRORS:
                self.on_error()

    def on_error(self):
        self.stopped.wait(0.05)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()


class Watcher(Loop):
    """Follows a key. The broken one keeps the value of a deleted key."""

    index = color = None

    def step(self):
        self.index, entry = self.consul.kv.get("config/color", index=self.index, wait="200ms")
        if entry or not self.is_broken:
            self.color = entry and entry["Value"]


class Poller(Loop):
    """Reads a key twice a second. The broken one doesn't pause after an error."""

    def step(self):
        self.consul.kv.get("config/color")
        self.stopped.wait(0.5)

    def on_error(self):
        self.stopped.wait(0 if self.is_broken else 0.5)


class Worker(Loop):
    """Leads while it holds a lock. The broken one never checks that again."""

    session = None
    is_leader = False

    def step(self):
        if not self.session:
            self.session = self.consul.session.create()
            self.is_leader = self.consul.kv.put("leader", "", acquire=self.session)
        elif not self.is_broken:
            self.is_leader = self.consul.kv.get("leader")[1].get("Session") == self.session
        self.stopped.wait(0.05)


class Heartbeat(Loop):
    """Keeps a service registered. The broken one ignores that its check is unknown."""

    is_registered = False

    def step(self):
        if not self.is_registered:
            announce(8000, is_broken=False)
        self.is_registered = self.consul.agent.check.ttl_pass("service:api") or self.is_broken
        self.stopped.wait(0.05)
