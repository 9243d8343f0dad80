# SPDX-License-Identifier: MIT
"""Tests two Vault servers with Consul storage, while the active one's agent restarts gracefully.

The agent leaves the cluster, which invalidates Vault's session, so no Vault is active during the
lock delay of 15 seconds. With leave_on_terminate = false, Vault stays active. Both were measured
with a real Consul 1.22.7.

usage: vault.py BINARY VAULT
"""

import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import Cluster, free_ports, get, wait_for

LOCK_DELAY = 15


class Vault:
    def __init__(self, program, folder, agent, consul):
        self.agent = agent
        port, cluster_port = free_ports(2)
        self.url = f"http://127.0.0.1:{port}"
        settings = {
            "storage": {"consul": {"address": consul, "path": "vault/"}},
            "listener": {
                "tcp": {
                    "address": f"127.0.0.1:{port}",
                    "cluster_address": f"127.0.0.1:{cluster_port}",
                    "tls_disable": True,
                }
            },
            "api_addr": self.url,
            "cluster_addr": f"https://127.0.0.1:{cluster_port}",
            "disable_mlock": True,
        }
        file = folder / f"{agent}.json"
        file.write_text(json.dumps(settings))

        self.log = folder / f"{agent}.log"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [program, "server", f"-config={file}"],
                env={"HOME": str(folder)},
                stdout=log,
                stderr=subprocess.STDOUT,
            )

    def request(self, method, path, body=None, token=""):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(
            f"{self.url}/v1/{path}", data, {"X-Vault-Token": token}, method=method
        )
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.loads(response.read() or "{}")

    def health(self):
        """The response of sys/health, whatever Vault's state is."""
        assert self.process.poll() is None, f"Vault ended with status {self.process.returncode}"
        return self.request("GET", "sys/health?standbycode=200&sealedcode=200&uninitcode=200")

    def is_active(self):
        health = self.health()
        return not health["sealed"] and not health["standby"]

    def stop(self):
        self.process.kill()
        self.process.wait()


@contextlib.contextmanager
def two_vaults(binary, program, *flags):
    """Yields the cluster, the active and standby Vaults, and the root token.

    The secret secret/color already exists.
    """
    production = ["-sim-clients", "2", "-hcl", "performance { raft_multiplier = 5 }"]
    with tempfile.TemporaryDirectory() as folder, Cluster(binary, *production, *flags) as cluster:
        vaults = []
        try:
            for agent in ["c1", "c2"]:
                vaults.append(Vault(program, pathlib.Path(folder), agent, cluster.agents[agent]))

            active, standby = vaults
            for vault in vaults:
                wait_for("Vault listens", 120, vault.health)

            keys = active.request("PUT", "sys/init", {"secret_shares": 1, "secret_threshold": 1})
            token = keys["root_token"]
            active.request("PUT", "sys/unseal", {"key": keys["keys"][0]})
            wait_for("the first Vault is active", 60, active.is_active)
            standby.request("PUT", "sys/unseal", {"key": keys["keys"][0]})
            active.request("POST", "sys/mounts/secret", {"type": "kv"}, token)
            active.request("PUT", "secret/color", {"value": "blue"}, token)
            yield cluster, vaults, token
        except BaseException:
            for vault in vaults:
                print(f"== Vault at {vault.agent}\n{vault.log.read_text()[-3000:]}")
            raise
        finally:
            for vault in vaults:
                vault.stop()


def lock_session(cluster):
    return get(f"http://{cluster.agents['s1']}/v1/kv/vault/core/lock")[0].get("Session")


def expect_service(vault, token):
    """Checks that a Vault has the old secret, and can store a new one."""
    wait_for(
        "Vault stores a secret",
        30,
        lambda: vault.request("PUT", "secret/size", {"value": "9"}, token) == {},
    )
    assert vault.request("GET", "secret/color", token=token)["data"] == {"value": "blue"}


def fail_over(binary, program):
    with two_vaults(binary, program) as (cluster, vaults, token):
        session = lock_session(cluster)
        start = time.monotonic()
        cluster.sim("restart", "c1", "-graceful", "-json")
        wait_for(
            "the active Vault steps down",
            30,
            lambda: not any(vault.is_active() for vault in vaults),
        )

        # Either Vault can get the lock.
        active = wait_for(
            "a Vault is active again", 60, lambda: next(filter(Vault.is_active, vaults), None)
        )
        gap = time.monotonic() - start
        assert gap >= LOCK_DELAY, f"a Vault was active after {gap:.1f}s, within the lock-delay"
        assert lock_session(cluster) not in [None, session]
        expect_service(active, token)
        print(f"graceful restart of c1: the Vault at {active.agent} is active after {gap:.1f}s")


def stay_active(binary, program):
    with two_vaults(binary, program, "-hcl", "leave_on_terminate = false") as (
        cluster,
        vaults,
        token,
    ):
        session = lock_session(cluster)
        cluster.sim("restart", "c1", "-graceful")
        for _ in range(10):
            assert [vault.is_active() for vault in vaults] == [True, False]
            time.sleep(0.5)
        assert lock_session(cluster) == session
        expect_service(vaults[0], token)
        print("with leave_on_terminate = false: the Vault at c1 stays active")


fail_over(*sys.argv[1:])
stay_active(*sys.argv[1:])
