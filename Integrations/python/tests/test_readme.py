# SPDX-License-Identifier: MIT
import consul


def test_key_survives_a_leader_crash(consul_cluster):
    consul_cluster.kv["color"] = "blue"
    client = consul.Consul()  # py-consul, or any client that reads CONSUL_HTTP_ADDR

    consul_cluster.faults.crash("leader")
    consul_cluster.clock.advance("60s")  # skips the election

    _, entry = client.kv.get("color")
    assert entry["Value"] == b"blue"
