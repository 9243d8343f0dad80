#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Calls the URL in its argument once for each gossip member that has been down for a minute."""

import json
import os
import sys
import time
from urllib.request import urlopen

ALIVE = 1
GRACE_PERIOD = 60

last_alive = {}
while True:
    with urlopen(
        f"http://{os.environ['CONSUL_HTTP_ADDR']}/v1/agent/members", timeout=5
    ) as response:
        members = json.load(response)

    now = time.monotonic()
    last_alive |= {member["Name"]: now for member in members if member["Status"] == ALIVE}
    for node in [node for node, seen in last_alive.items() if now - seen > GRACE_PERIOD]:
        urlopen(sys.argv[1], f"{node} is down".encode(), timeout=5).close()
        del last_alive[node]
    time.sleep(5)
