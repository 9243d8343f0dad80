#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Takes part in a leader election, and shows its role at /status."""

import time

from common import BUG, consul, serve

TTL = 10
clock = time.time if BUG == "wall-clock" else time.monotonic
session, leads_until = None, 0

serve(lambda path: (200, "leader" if clock() < leads_until else "standby"))

while True:
    start = clock()
    try:
        session = session or consul("PUT", "session/create", {"TTL": f"{TTL}s"})[0]["ID"]
        consul("PUT", f"session/renew/{session}")
        has_lock, _ = consul("PUT", f"kv/jobs/leader?acquire={session}")
        if has_lock and start >= leads_until:
            print("I lead now")
        lease = float("inf") if BUG == "leads-until-told" else TTL
        leads_until = start + lease if has_lock else 0
    except FileNotFoundError:
        print("my session has expired")
        session, leads_until = None, 0
    except OSError as error:
        print("Consul has failed:", error)
    time.sleep(3)
