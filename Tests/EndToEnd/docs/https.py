# SPDX-License-Identifier: MIT
"""Sets up HTTPS with the deployment guide's exact openssl commands, and tests it with curl.

usage: https.py BINARY
"""

import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import PROCESS_TIMEOUT, free_ports, get, read_ready_file, wait_for

GUIDE = r"""
# Create certificate authority
openssl genrsa -out ca-key.pem 2048
openssl req -x509 -new -nodes -key ca-key.pem -days 3650 -out ca.pem -subj "/C=US/ST=CA/L=San Francisco/O=Consul/OU=Consul CA/CN=Consul CA"

# Generate server certificates
openssl genrsa -out server-key.pem 2048
openssl req -new -key server-key.pem -out server.csr -subj "/C=US/ST=CA/L=San Francisco/O=Consul/OU=Consul Server/CN=server.dc1.consul"
openssl x509 -req -in server.csr -CA ca.pem -CAkey ca-key.pem -CAcreateserial -out server.pem -days 3650 -extensions v3_req -extfile <(cat <<EOF
[v3_req]
extendedKeyUsage = serverAuth
subjectAltName = @alt_names

[alt_names]
DNS.1 = server.dc1.consul
DNS.2 = localhost
IP.1 = 127.0.0.1
IP.2 = <server-ip>
EOF
)

# Generate client certificates
openssl genrsa -out client-key.pem 2048
openssl req -new -key client-key.pem -out client.csr -subj "/C=US/ST=CA/L=San Francisco/O=Consul/OU=Consul Client/CN=client.dc1.consul"
openssl x509 -req -in client.csr -CA ca.pem -CAkey ca-key.pem -CAcreateserial -out client.pem -days 3650
""".replace("<server-ip>", "127.0.0.2")


class Agent:
    def __init__(self, binary, folder, configuration):
        self.folder = folder
        ready = os.path.join(folder, "ready.json")
        if os.path.exists(ready):
            os.remove(ready)

        with open(os.path.join(folder, "agent.hcl"), "w") as file:
            file.write(configuration)

        ports = ["-http-port=0", "-dns-port=-1", "-grpc-port=-1"]
        self.process = subprocess.Popen(
            [
                binary,
                "agent",
                "-dev",
                "-config-file=" + os.path.join(folder, "agent.hcl"),
                "-sim-ready-file=" + ready,
            ]
            + ports,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        try:
            self.address = read_ready_file(ready, self.process)["agents"][0]["https"][0]
        except BaseException:
            self.stop()
            print(self.process.stdout.read(), file=sys.stderr)
            raise

    def curl(self, *arguments, host="localhost"):
        port = self.address.rsplit(":", 1)[1]
        return subprocess.run(
            [
                "curl",
                "-sS",
                "--max-time",
                "10",
                *arguments,
                f"https://{host}:{port}/v1/status/leader",
            ],
            cwd=self.folder,
            capture_output=True,
            text=True,
        )

    def stop(self):
        self.process.kill()
        self.process.wait()


def configuration(folder, verifies):
    return f"""
ports {{ https = 0 }}
verify_incoming = {verifies}
verify_outgoing = true
verify_server_hostname = true
ca_file = "{folder}/ca.pem"
cert_file = "{folder}/server.pem"
key_file = "{folder}/server-key.pem"
"""


def expect_leader(result):
    assert result.returncode == 0 and result.stdout.startswith('"127.0.0.1:'), (
        result.returncode,
        result.stdout,
        result.stderr,
    )


def break_handshakes(address):
    host, port = address.rsplit(":", 1)
    for number in range(100):
        with socket.create_connection((host, int(port)), timeout=5) as client:
            # A TLS record header, then random bytes. Every third client only connects.
            if number % 3:
                client.sendall(b"\x16\x03\x01\x02\x00" + os.urandom(number * 13))
            elif number % 2:
                client.sendall(os.urandom(600))


def check_auto_encrypt(binary, folder):
    """A client agent without its own certificate serves one from the Connect CA."""
    ca = f'ca_file = "{folder}/ca.pem"\nverify_outgoing = true\n'
    serf, rpc, http, https = free_ports(4)
    ports = (
        f"serf_lan = {serf}  serf_wan = -1  server = {rpc}  http = {http}  dns = -1  grpc_tls = -1"
    )
    agents = {
        "127.0.0.1": f"""server = true  bootstrap = true  auto_encrypt {{ allow_tls = true }}  ports {{ {ports} }}
            cert_file = "{folder}/server.pem"  key_file = "{folder}/server-key.pem"
            """,
        "127.0.0.2": f"""retry_join = ["127.0.0.1"]  auto_encrypt {{ tls = true  ip_san = ["127.0.0.2"] }}
            ports {{ {ports}  https = {https} }}
            """,
    }
    processes = []
    try:
        for number, (address, settings) in enumerate(agents.items()):
            processes.append(
                subprocess.Popen(
                    [
                        binary,
                        "agent",
                        f"-node=n{number}",
                        f"-bind={address}",
                        f"-client={address}",
                        f"-data-dir={folder}/n{number}",
                        "-hcl",
                        ca + settings,
                    ],
                    stdout=subprocess.DEVNULL,
                )
            )

            roots = wait_for(
                "the Connect CA",
                PROCESS_TIMEOUT,
                lambda: get(f"http://127.0.0.1:{http}/v1/connect/ca/roots")["Roots"],
            )

        with open(os.path.join(folder, "root.pem"), "w") as file:
            file.write(roots[0]["RootCert"])

        command = [
            "curl",
            "-fsS",
            "--max-time",
            "10",
            "--cacert",
            "root.pem",
            f"https://127.0.0.2:{https}/v1/status/leader",
        ]
        wait_for(
            "HTTPS with auto_encrypt",
            PROCESS_TIMEOUT,
            lambda: subprocess.run(command, cwd=folder, capture_output=True).stdout.startswith(
                b'"127.0.0.1:'
            ),
        )
    finally:
        for process in processes:
            process.kill()
            process.wait()


def main(binary):
    for tool in ["openssl", "curl"]:
        if shutil.which(tool) is None:
            print(f"SKIPPED: {tool} is not installed")
            return

    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["bash", "-euc", GUIDE], cwd=folder, check=True, capture_output=True)

        agent = Agent(binary, folder, configuration(folder, "false"))
        for host in ["localhost", "127.0.0.1"]:
            expect_leader(agent.curl("--cacert", "ca.pem", host=host))

        expect_leader(agent.curl("--cacert", "ca.pem", "--tls-max", "1.2"))
        assert agent.curl().returncode == 60, (
            "a client that does not know the authority is not to trust it"
        )
        break_handshakes(agent.address)
        expect_leader(agent.curl("--cacert", "ca.pem"))
        agent.stop()

        agent = Agent(binary, folder, configuration(folder, "true"))
        for more in [[], ["--tls-max", "1.2"]]:
            refused = agent.curl("--cacert", "ca.pem", *more)
            assert refused.returncode in (35, 56) and not refused.stdout, (
                refused.returncode,
                refused.stdout,
            )

        expect_leader(
            agent.curl("--cacert", "ca.pem", "--cert", "client.pem", "--key", "client-key.pem")
        )
        agent.stop()

        mismatched = configuration(folder, "true").replace("server-key.pem", "client-key.pem")
        with open(os.path.join(folder, "agent.hcl"), "w") as file:
            file.write(mismatched)

        refused = subprocess.run(
            [binary, "agent", "-dev", f"-config-file={folder}/agent.hcl"],
            capture_output=True,
            text=True,
            timeout=20,
        )
        words = "Failed to load cert/key pair: tls: private key does not match public key"
        assert refused.returncode == 1 and words in refused.stderr, (
            refused.returncode,
            refused.stderr,
        )
        check_auto_encrypt(binary, folder)

    print("HTTPS: curl is served, and rejected without a certificate where one is required")


main(sys.argv[1])
