#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# libpq 18: `target_session_attrs=read-write` checks only one address of a name, and gives up.
#
# Consul's DNS has all servers of a database behind one name, db.service.consul. If the first address refuses the
# connection, libpq moves on to the next one. If it is a standby, libpq fails with "session is read-only", though the next
# address is the primary. With five servers, 80 % of the connections fail. `load_balance_hosts=random` changes nothing.
# With a name for each server it works: host=db1.node.consul,db2.node.consul
#
# Here a name has two addresses: a standby, which comes first, and a primary. Both speak just enough of PostgreSQL's
# protocol to say which they are. Needs Debian 12, whose nss_wrapper gives the name its addresses.
# Exits with 1 if libpq tries the second address, too.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

apt-get download -qq libnss-wrapper=1.1.12* 2> /dev/null
dpkg-deb -x libnss-wrapper_*.deb .
printf '%s\n' "127.0.0.2 db.service.consul db1.node.consul" "127.0.0.3 db.service.consul db2.node.consul" > hosts
python3 -m venv venv
venv/bin/pip install --quiet "psycopg[binary]==3.3.10"
NSS_WRAPPER_HOSTS=$folder/hosts LD_PRELOAD=$(find "$folder" -name libnss_wrapper.so) venv/bin/python << 'END_OF_PYTHON'
import socket
import socketserver
import struct
import sys
import threading
import time

from psycopg import pq

asked = []


class Server(socketserver.BaseRequestHandler):
    def handle(self):
        address = self.server.server_address[0]
        while True:
            length, code = struct.unpack("!ii", self.request.recv(8, socket.MSG_WAITALL))
            self.request.recv(length - 8, socket.MSG_WAITALL)
            if code >> 16 == 3:
                break
            self.request.sendall(b"N")  # neither TLS nor Kerberos
        asked.append(address)
        standby = b"on" if address == "127.0.0.2" else b"off"
        answer = [(b"R", struct.pack("!i", 0))]
        for name, value in [(b"server_version", b"18.0"), (b"client_encoding", b"UTF8"), (b"in_hot_standby", standby),
                            (b"default_transaction_read_only", b"off")]:
            answer.append((b"S", name + b"\0" + value + b"\0"))
        answer.append((b"Z", b"I"))
        self.request.sendall(b"".join(kind + struct.pack("!i", 4 + len(text)) + text for kind, text in answer))
        self.request.recv(1)


class Servers(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True


port = 0
for address in "127.0.0.2", "127.0.0.3":
    server = Servers((address, port), Server)
    port = server.server_address[1]
    threading.Thread(target=server.serve_forever, daemon=True).start()


def connect(host):
    asked.clear()
    libpq = pq.PGconn.connect_start(f"host={host} port={port} user=u target_session_attrs=read-write".encode())
    while libpq.connect_poll() not in (pq.PollingStatus.OK, pq.PollingStatus.FAILED):
        time.sleep(0.01)
    result = "connected" if libpq.status == pq.ConnStatus.OK else libpq.error_message.decode().strip()
    libpq.finish()
    print(f"host={host}: asked {' and '.join(asked)}: {result}")
    return result


print("libpq", pq.version())
addresses = socket.getaddrinfo("db.service.consul", port, type=socket.SOCK_STREAM)
print("db.service.consul:", *[found[4][0] for found in addresses])
one_name, names = connect("db.service.consul"), connect("db1.node.consul,db2.node.consul")
sys.exit(not (one_name.endswith("session is read-only") and names == "connected"))
END_OF_PYTHON
