#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Calls the webhook at the address in its argument for each node that has failed."""

import sys
import time

from common import BUG, consul, send

reported = set()
while True:
    try:
        state = "warning" if BUG == "never-pages" else "critical"
        checks, _ = consul("GET", f"health/state/{state}")
        failed = {check["Node"] for check in checks if check["CheckID"] == "serfHealth"}
    except OSError as error:
        print("Consul has failed:", error)
        failed = {"consul"} if BUG == "pages-for-errors" else reported

    for node in sorted(failed - reported):
        send(sys.argv[1], "GET", f"/?failed={node}")
    reported = failed
    time.sleep(2)
