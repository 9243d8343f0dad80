# SPDX-License-Identifier: MIT
import time

import consul


def read_color():
    """The code under test. It must retry while there is no leader."""
    client = consul.Consul()  # reads CONSUL_HTTP_ADDR
    deadline = time.monotonic() + 60
    while True:
        try:
            _, entry = client.kv.get("config/color")
            return entry["Value"]
        except consul.ConsulException as error:
            is_server_error = str(error).startswith("5")
            if not is_server_error or time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def test_the_color_can_be_read_after_the_leader_is_lost(consul_cluster):
    consul_cluster.kv["config/color"] = "blue"
    consul_cluster.faults.crash("leader")
    assert read_color() == b"blue"
