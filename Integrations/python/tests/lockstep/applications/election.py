# SPDX-License-Identifier: MIT
"""A leader election with its state in global variables."""

import os
import threading
import time

import requests

LEASE = float("inf") if os.getenv("BUG") == "no lease" else 10

session = None
lease_end = 0
term = 0


def is_leader():
    return time.monotonic() < lease_end


def call(method, path, **options):
    url = f"http://{os.environ['CONSUL_HTTP_ADDR']}/v1/{path}"
    response = requests.request(method, url, timeout=3, **options)
    response.raise_for_status()
    return response.json()


def campaign():
    global session, lease_end, term
    begin = time.monotonic()
    session = session or call("PUT", "session/create", json={"TTL": "15s"})["ID"]
    call("PUT", f"session/renew/{session}")
    call("PUT", f"kv/leader?acquire={session}")
    [lock] = call("GET", "kv/leader?consistent")
    lease_end, term = (
        (begin + LEASE, lock["LockIndex"]) if lock.get("Session") == session else (0, 0)
    )


def run():
    global session, lease_end
    while True:
        try:
            campaign()
        except requests.RequestException as error:
            if error.response is not None and error.response.status_code == 404:
                session, lease_end = None, 0
        time.sleep(5)


def start():
    threading.Thread(target=run, daemon=True).start()
