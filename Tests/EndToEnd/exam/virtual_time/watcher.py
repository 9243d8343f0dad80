# SPDX-License-Identifier: MIT
"""Watches a key with blocking queries, which wait for ten seconds.

usage: watcher.py [default-wait] [no-back-off]
  default-wait   The queries have no `wait`, so Consul's default of five minutes applies.
  no-back-off    Bug: it reconnects every 20 ms while connections are refused.
"""

import contextlib
import http.client
import os
import sys
import time

DEFAULT_WAIT = 300
WAIT = DEFAULT_WAIT if "default-wait" in sys.argv else 10
# Consul adds a jitter of up to a sixteenth.
TIMEOUT = WAIT + WAIT / 16 + 5
RETRY_DELAY = 3
RECONNECT_DELAY = 0.02 if "no-back-off" in sys.argv else RETRY_DELAY


def log(path, outcome):
    if folder := os.environ.get("REQUEST_LOGS"):
        with open(f"{folder}/{os.getpid()}", "a") as file:
            print(round(time.time() * 1000), "GET", path, outcome, file=file)


def get(path):
    connection = http.client.HTTPConnection(os.environ["CONSUL_HTTP_ADDR"], timeout=TIMEOUT)
    with contextlib.closing(connection):
        connection.request("GET", path)
        response = connection.getresponse()
        return response, response.read()


index = 0
while True:
    path = f"/v1/kv/app/limit?raw&index={index}"
    if WAIT != DEFAULT_WAIT:
        path += f"&wait={WAIT}s"

    try:
        response, value = get(path)
    except (OSError, http.client.HTTPException) as error:
        log(path, "timeout" if isinstance(error, TimeoutError) else "error")
        index = 0
        time.sleep(RECONNECT_DELAY if isinstance(error, ConnectionRefusedError) else RETRY_DELAY)
        continue

    log(path, response.status)
    if response.status not in (200, 404):
        index = 0
        time.sleep(RETRY_DELAY)
        continue

    new_index = max(1, int(response.getheader("X-Consul-Index", 0)))
    if new_index != index:
        print(f"limit={value.decode()}", flush=True)
    index = new_index if new_index >= index else 0
    time.sleep(0.25)  # Limits the rate if queries return immediately.
