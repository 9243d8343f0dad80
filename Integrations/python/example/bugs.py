# SPDX-License-Identifier: MIT
"""Versions of the service with one bug each. All of them work as long as nothing fails."""

import asyncio
import time

from service import CONFIG_KEY, WAIT, Service


class NeverStepsDown(Service):
    """Remains the leader while it can't reach Consul."""

    @property
    def is_leader(self):
        return self.lease_end is not None


class KeepsLostSession(Service):
    """Ignores the result of renewing its session."""

    async def keep_session(self):
        if self.session:
            await self.client.renew(self.session)
        else:
            await super().keep_session()


class SessionWithoutTTL(Service):
    """Leaves the lock held forever if the process dies and its agent doesn't."""

    async def keep_session(self):
        if not self.session or not await self.client.renew(self.session):
            self.lease_end = None
            self.session = await self.client.create_session(ttl=None)


class RegistersOnce(Service):
    """Assumes that a registration lasts forever."""

    is_registered = False

    async def register(self):
        if not self.is_registered:
            await super().register()
            self.is_registered = True


class BlocksLoop(Service):
    """Waits with time.sleep, which also stops health checks and session renewals."""

    async def back_off(self):
        time.sleep(5)


class RetriesAtOnce(Service):
    """Retries without a delay."""

    async def back_off(self):
        pass


class WatchTaskDies(Service):
    """Watches in a background task that handles Consul's errors, but no broken connection."""

    async def repeat(self, step, interval):
        if step == self.watch:
            self.task = asyncio.create_task(self.watch_forever())
        else:
            await super().repeat(step, interval)

    async def watch_forever(self):
        while True:
            try:
                await self.watch()
            except (self.client.StatusError, asyncio.TimeoutError):
                await self.back_off()
            await asyncio.sleep(1)


class WatchWithoutTimeout(Service):
    """Relies on Consul to end each blocking query."""

    async def read_config(self):
        return await self.client.read(CONFIG_KEY, self.index, WAIT)
