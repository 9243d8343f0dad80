# SPDX-License-Identifier: MIT
import os
from contextlib import suppress

import requests

retention_days = 0 if os.getenv("BUG") == "dangerous default" else None


def refresh():
    global retention_days
    with suppress(requests.RequestException):
        response = requests.get("http://localhost:8500/v1/kv/retention?raw", timeout=3)
        response.raise_for_status()
        retention_days = int(response.text)
