#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Watches the key config/color, and keeps its value in $TMPDIR/color."""

import base64
import os
import pathlib
import time

from common import BUG, consul

folder = pathlib.Path(os.environ["TMPDIR"])
# A failed write must not destroy the old value.
draft = folder / ("color" if BUG == "writes-in-place" else "color.new")
index = 0
while True:
    try:
        timeout = None if BUG == "no-timeout" else 30
        (pair,), latest = consul("GET", f"kv/config/color?index={index}&wait=20s", timeout=timeout)
        index = latest if latest >= index else 0
        draft.write_bytes(base64.b64decode(pair["Value"]))
        draft.replace(folder / "color")
    except OSError as error:
        print("The update has failed:", error)
        time.sleep(1)
