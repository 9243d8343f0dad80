#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Registers itself as an instance of the service web, and sends heartbeats."""

import os
import signal
import sys
import time

from common import BUG, HOST, PORT, consul, serve

NAME = os.environ["REPLICA"]
SERVICE = {"ID": NAME, "Name": "web", "Address": HOST, "Port": PORT, "Check": {"TTL": "10s"}}


def drain(*_):
    consul("PUT", f"agent/service/deregister/{NAME}")
    time.sleep(float(os.environ.get("DRAIN_SECONDS", 5)))
    sys.exit(0)


signal.signal(signal.SIGTERM, drain)
serve(lambda path: (200, NAME))

is_registered = False
while True:
    try:
        if not is_registered:
            consul("PUT", "agent/service/register", SERVICE)
            is_registered = True
            print("registered")
        consul("PUT", f"agent/check/pass/service:{NAME}")
    except FileNotFoundError:
        print("the agent doesn't know me")
        is_registered = BUG == "registers-once"
    except OSError as error:
        print("Consul has failed:", error)
    time.sleep(3)
