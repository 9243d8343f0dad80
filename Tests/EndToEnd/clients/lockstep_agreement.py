# SPDX-License-Identifier: MIT
"""Checks that clients see the same outages in virtual time as over real sockets in real time.

usage: lockstep_agreement.py BINARY

It needs the Python plugin with its extra `simulation`, aiohttp, httpx and requests.
"""

import asyncio
import os
import pickle
import sys
import tempfile
import time
from contextlib import asynccontextmanager

import aiohttp
import fake_consul
import httpx
import requests

LIBRARIES = ("aiohttp", "httpx", "requests")
KEY = "color"

# In seconds. A busy machine only makes real requests slower, so the limits differ.
MAX_FASTER = 0.3
MAX_SLOWER = 1.5


class Clients:
    """Sends each request with all libraries at once, and records the outcomes and durations."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.url = f"{cluster.agents['c1'].url}/v1/kv/{KEY}"
        self.results = {}
        self.aiohttp = aiohttp.ClientSession()
        self.httpx = httpx.AsyncClient(trust_env=False)
        self.requests = requests.Session()
        self.requests.trust_env = False

    async def close(self):
        await self.aiohttp.close()
        await self.httpx.aclose()
        self.requests.close()

    async def status(self, library, method, url, timeout):
        if library == "aiohttp":
            limit = aiohttp.ClientTimeout(total=timeout)
            async with self.aiohttp.request(method, url, timeout=limit) as response:
                await response.read()
                return response.status
        if library == "httpx":
            return (await self.httpx.request(method, url, timeout=timeout)).status_code
        response = await asyncio.to_thread(self.requests.request, method, url, timeout=timeout)
        return response.status_code

    async def send(self, name, method, query="", timeout=30):
        start = time.monotonic()

        async def record(library):
            try:
                outcome = str(await self.status(library, method, self.url + query, timeout))
            except Exception as error:
                outcome = type(error).__name__
            self.results[name, library] = (outcome, time.monotonic() - start)

        await asyncio.gather(*map(record, LIBRARIES))

    async def wait_until_ready(self):
        """Returns the key's index, as soon as the client agent can reach the servers."""
        while True:
            try:
                response = (await self.httpx.get(self.url)).raise_for_status()
                return response.headers["X-Consul-Index"]
            except httpx.HTTPError:
                await asyncio.sleep(0.1)

    @asynccontextmanager
    async def watching(self, timeout=30):
        """Enters when the watches have been open for a second, and exits when they have ended."""
        index = await self.wait_until_ready()
        watches = asyncio.create_task(self.send("watch", "GET", f"?index={index}", timeout))
        await asyncio.sleep(1)
        while sum("index" in r.query for r in self.cluster.journal.requests()) < len(LIBRARIES):
            await asyncio.sleep(0.05)
        yield
        await watches


async def killed_agent(faults, clients):
    async with clients.watching():
        fault = faults.crash("c1")
    await clients.send("write", "PUT")
    fault.undo()
    await clients.wait_until_ready()
    await clients.send("write after restart", "PUT")


async def frozen_agent(faults, clients):
    # aiohttp rounds a timeout of 5 seconds or more up to a whole second of the monotonic clock.
    async with clients.watching(timeout=4):
        faults.pause("c1")
        await clients.send("write", "PUT", timeout=2)


async def slow_link(faults, clients):
    async with clients.watching():
        faults.slow("c1", latency=1)
        await clients.send("write", "PUT")


async def observe(outage, cluster):
    cluster.kv[KEY] = "blue"
    clients = Clients(cluster)
    try:
        await asyncio.wait_for(outage(cluster.faults, clients), 60)
    finally:
        await clients.close()
    return clients.results


def compare(outage):
    """Prints the results of both runs, and returns the number of differences."""
    with fake_consul.start(servers=3, clients=1, seed=1) as cluster:
        real = asyncio.run(observe(outage, cluster))

    # The body runs in another process.
    with tempfile.TemporaryFile(buffering=0) as file:

        async def body(sim):
            pickle.dump(await observe(outage, sim), file)

        fake_consul.simulate(body, servers=3, clients=1, seeds=[1])
        file.seek(0)
        virtual = pickle.load(file)

    differences = 0
    for (name, library), (outcome, seconds) in sorted(real.items()):
        virtual_outcome, virtual_seconds = virtual[name, library]
        is_on_time = -MAX_FASTER <= seconds - virtual_seconds <= MAX_SLOWER
        agrees = outcome == virtual_outcome and is_on_time
        differences += not agrees
        print(
            f"{'ok  ' if agrees else 'FAIL'} {outage.__name__}, {name}, {library}: "
            f"real {outcome} in {seconds:.2f}s, virtual {virtual_outcome} in {virtual_seconds:.2f}s"
        )
    return differences


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    os.environ["FAKE_CONSUL_BINARY"] = os.path.abspath(sys.argv[1])
    if count := sum(map(compare, (killed_agent, frozen_agent, slow_link))):
        sys.exit(f"{count} results differ")
