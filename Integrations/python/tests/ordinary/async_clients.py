# SPDX-License-Identifier: MIT
"""The asyncio code under test. With `is_broken`, each client has one common bug."""

import asyncio
from contextlib import asynccontextmanager, suppress

import aiohttp
import consul.aio
from aiohttp import web

ERRORS = (consul.ConsulException, aiohttp.ClientError)


@asynccontextmanager
async def connect():
    client = consul.aio.Consul()
    try:
        yield client
    finally:
        await client.close()


@asynccontextmanager
async def serve_while_sick(is_broken):
    """Serves and registers /health without a database. The broken one still reports 200."""

    async def health(_):
        return web.Response(status=200 if is_broken else 503)

    app = web.Application()
    app.router.add_get("/health", health)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    url = f"http://127.0.0.1:{runner.addresses[0][1]}/health"
    try:
        async with connect() as client:
            check = {"HTTP": url, "Interval": "30s", "Timeout": "20s", "Status": "passing"}
            await client.agent.service.register("api", check=check)
        yield
    finally:
        await runner.cleanup()


async def find_ports(service, is_broken):
    """Prefers the first datacenter. The broken one also accepts its critical instances."""
    async with connect() as client:
        for name in await client.catalog.datacenters():
            _, entries = await client.health.service(service, dc=name, passing=not is_broken)
            if entries:
                return [entry["Service"]["Port"] for entry in entries]


async def increment(key, is_broken):
    """The broken one doesn't use check-and-set."""
    async with connect() as client:
        while True:
            _, entry = await client.kv.get(key)
            cas = None if is_broken else entry["ModifyIndex"]
            if await client.kv.put(key, str(int(entry["Value"]) + 1), cas=cas):
                return


async def run_job(is_broken):
    """Returns whether the job has run. The broken one ignores that it didn't get the lock."""
    async with connect() as client:
        session = await client.session.create()
        has_lock = await client.kv.put("jobs/report", "", acquire=session)
        await client.session.destroy(session)
        return has_lock or is_broken


class Loop:
    """Repeats `step` in a task during an `async with` block."""

    errors = 0

    def __init__(self, is_broken):
        self.is_broken = is_broken

    async def run(self):
        while True:
            try:
                await self.step()
            except ERRORS:
                self.errors += 1
                self.on_error()
            await asyncio.sleep(0.05)

    def on_error(self):
        pass

    async def on_exit(self):
        pass

    async def __aenter__(self):
        self.consul = consul.aio.Consul()
        self.task = asyncio.create_task(self.run())
        return self

    async def __aexit__(self, *_):
        self.task.cancel()
        with suppress(asyncio.CancelledError):
            await self.task
        await self.on_exit()
        await self.consul.close()


class Balancer(Loop):
    """Watches the healthy instances of web. The broken one never removes an instance."""

    index = None
    ports = frozenset()

    async def step(self):
        health = self.consul.health
        self.index, entries = await health.service("web", index=self.index, passing=True)
        ports = {entry["Service"]["Port"] for entry in entries}
        self.ports = self.ports | ports if self.is_broken else ports


class Directory(Loop):
    """Polls the names of the services. The broken one forgets them after an error."""

    names = ()

    async def step(self):
        _, self.names = await self.consul.catalog.services()

    def on_error(self):
        if self.is_broken:
            self.names = ()


class Settings(Loop):
    """Watches a key. The broken one ignores a response with a lower index."""

    index = 0
    color = None

    async def step(self):
        index, entry = await self.consul.kv.get("color", index=self.index, wait="200ms")
        if int(index) >= self.index or not self.is_broken:
            self.index, self.color = int(index), entry and entry["Value"]


class Worker(Loop):
    """Leads while it holds a lock. The broken one neither checks nor destroys its session."""

    session = None
    is_leader = False

    async def step(self):
        if not self.session:
            self.session = await self.consul.session.create()
            self.is_leader = await self.consul.kv.put("leader", "", acquire=self.session)
        elif not self.is_broken:
            _, entry = await self.consul.kv.get("leader")
            self.is_leader = entry.get("Session") == self.session

    async def on_exit(self):
        if not self.is_broken:
            await self.consul.session.destroy(self.session)
