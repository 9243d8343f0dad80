# SPDX-License-Identifier: MIT
import os
import time
from urllib.error import HTTPError
from urllib.request import urlopen


def read_color():
    """The code under test. It must retry while there is no leader."""
    url = f"http://{os.environ['CONSUL_HTTP_ADDR']}/v1/kv/config/color?raw"
    deadline = time.monotonic() + 60
    while True:
        try:
            return urlopen(url, timeout=60).read()
        except HTTPError as error:
            if error.code < 500 or time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def test_the_color_can_be_read_after_the_leader_is_lost(consul_cluster):
    consul_cluster.kv["config/color"] = "blue"
    consul_cluster.faults.crash("leader")
    assert read_color() == b"blue"
