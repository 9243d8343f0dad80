# SPDX-License-Identifier: MIT
"""A service that registers with Consul, watches its configuration, and elects a leader."""

import asyncio
import logging
import random
import time

from aiohttp import web

NAME = "billing"
PORT = 8000
CONFIG_KEY = "billing/config"
LOCK_KEY = "billing/leader"
CHECK = {
    "HTTP": f"http://localhost:{PORT}/health",
    "Interval": "10s",
    "Timeout": "2s",
    "DeregisterCriticalServiceAfter": "60s",
}

TIMEOUT = 5
WAIT = 30
SESSION_TTL = 20
# A session can end at any moment. After that, Consul's lock-delay blocks the key for 15 seconds.
LEASE = 14

log = logging.getLogger(NAME)


class Service:
    def __init__(self, client):
        self.client = client
        self.retryable = (client.StatusError, client.TransportError, asyncio.TimeoutError)
        self.error_count = 0
        self.config = None
        self.index = 0
        self.session = None
        self.lease_end = None

    @property
    def is_leader(self):
        return self.lease_end is not None and time.monotonic() < self.lease_end

    async def run(self):
        app = web.Application()
        app.router.add_get("/health", self.health)
        server = web.AppRunner(app)
        await server.setup()
        try:
            await web.TCPSite(server, "127.0.0.1", PORT).start()
            await asyncio.gather(
                # The agent removes a service that stays critical, so registering once isn't enough.
                self.repeat(self.register, interval=30),
                self.repeat(self.watch, interval=1),
                self.repeat(self.campaign, interval=5),
            )
        finally:
            await server.cleanup()
            await self.client.close()

    async def health(self, request):
        return web.Response(text="ok")

    async def repeat(self, step, interval):
        while True:
            try:
                await step()
            except self.retryable as error:
                self.error_count += 1
                log.warning("%s failed: %r", step.__name__, error)
                await self.back_off()
            else:
                await asyncio.sleep(interval)

    async def back_off(self):
        await asyncio.sleep(random.uniform(3, 7))

    async def register(self):
        await asyncio.wait_for(self.client.register(NAME, PORT, CHECK), TIMEOUT)

    async def watch(self):
        index, self.config = await self.read_config()
        self.index = index if index >= self.index else 0

    async def read_config(self):
        timeout = WAIT + WAIT / 16 + TIMEOUT  # Consul adds jitter to the wait.
        return await asyncio.wait_for(self.client.read(CONFIG_KEY, self.index, WAIT), timeout)

    async def campaign(self):
        await asyncio.wait_for(self.keep_session(), TIMEOUT)
        sent_at = time.monotonic()  # The response may be outdated by the time it arrives.
        holds_lock = await asyncio.wait_for(self.client.acquire(LOCK_KEY, self.session), TIMEOUT)
        self.lease_end = sent_at + LEASE if holds_lock else None

    async def keep_session(self):
        if self.session and not await self.client.renew(self.session):
            self.session = self.lease_end = None
        if not self.session:
            self.session = await self.client.create_session(SESSION_TTL)
