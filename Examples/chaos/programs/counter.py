#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Counts visits in Redis, which it finds in Consul. /health fails if Redis does."""

import socket
import threading

from common import consul, serve


def count_visit():
    entry = consul("GET", "catalog/service/redis")[0][0]
    address = (entry["ServiceAddress"] or entry["Address"], entry["ServicePort"])
    with socket.create_connection(address, timeout=2) as redis:
        redis.sendall(b"INCR visits\r\n")
        return redis.recv(64).decode().strip(":\r\n")


def respond(path):
    try:
        return 200, "up" if path == "/" else count_visit()
    except (OSError, IndexError) as error:
        return 503, str(error)


serve(respond)
threading.Event().wait()
