#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Watches the service web, and forwards requests to it. /health says if it knows a backend."""

import time

from common import BUG, consul, send, serve

backends = []


def look_up(index=0):
    only_healthy = "" if BUG == "ignores-health" else "&passing"
    path = f"health/service/web?index={index}&wait=20s{only_healthy}"
    entries, index = consul("GET", path, timeout=30)
    return ["{Address}:{Port}".format(**entry["Service"]) for entry in entries], index


def respond(path):
    try:
        known = look_up()[0] if BUG == "looks-up-each-call" else backends
        if not known:
            return 503, "no backend"
        return 200, "ok" if path == "/health" else send(known[0], "GET", path)[1]
    except OSError as error:
        return 502, str(error)


serve(respond)

index = 0
while True:
    try:
        found, latest = look_up(index)
        index = latest if latest >= index else 0
        if found and found != backends:
            print("backends:", *found)
            backends = found
    except OSError as error:
        print("Consul has failed:", error)
        index = 0
        if BUG == "drops-backends":
            backends = []
        if BUG != "no-back-off":
            time.sleep(2)
