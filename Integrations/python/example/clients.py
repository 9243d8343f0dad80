# SPDX-License-Identifier: MIT
"""Two interchangeable clients of the local Consul agent. The caller sets the timeouts."""

import aiohttp
import consul.aio
import httpx


class PyConsulClient:
    """Uses py-consul, which runs on aiohttp."""

    StatusError = consul.ConsulException
    TransportError = aiohttp.ClientError

    def __init__(self):
        self.consul = consul.aio.Consul("localhost", 8500)

    async def register(self, name, port, check):
        await self.consul.agent.service.register(name, port=port, check=check)

    async def read(self, key, index, wait):
        """Performs a blocking query. Returns the new index, and the value or None."""
        index, pair = await self.consul.kv.get(key, index=index, wait=f"{wait}s")
        return int(index), (pair["Value"] or b"") if pair else None

    async def create_session(self, ttl):
        return await self.consul.session.create(ttl=ttl)

    async def renew(self, session):
        """Returns False if the session no longer exists."""
        try:
            await self.consul.session.renew(session)
        except consul.NotFound:
            return False
        return True

    async def acquire(self, key, session):
        """Returns True if the session holds the lock, also if it already did."""
        return await self.consul.kv.put(key, "", acquire=session)

    async def close(self):
        await self.consul.close()


class HTTPXClient:
    """Calls the HTTP API with httpx."""

    StatusError = httpx.HTTPStatusError
    TransportError = httpx.RequestError

    def __init__(self):
        self.http = httpx.AsyncClient(base_url="http://localhost:8500/v1", timeout=None)

    async def register(self, name, port, check):
        service = {"Name": name, "Port": port, "Check": check}
        response = await self.http.put("/agent/service/register", json=service)
        response.raise_for_status()

    async def read(self, key, index, wait):
        query = {"raw": "", "index": index, "wait": f"{wait}s"}
        response = await self.http.get(f"/kv/{key}", params=query)
        value = None if response.status_code == 404 else response.raise_for_status().content
        return int(response.headers["X-Consul-Index"]), value

    async def create_session(self, ttl):
        response = await self.http.put("/session/create", json={"TTL": f"{ttl}s"} if ttl else {})
        return response.raise_for_status().json()["ID"]

    async def renew(self, session):
        response = await self.http.put(f"/session/renew/{session}")
        if response.status_code == 404:
            return False
        response.raise_for_status()
        return True

    async def acquire(self, key, session):
        response = await self.http.put(f"/kv/{key}", params={"acquire": session})
        return response.raise_for_status().json()

    async def close(self):
        await self.http.aclose()
