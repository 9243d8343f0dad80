#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# PowerDNS Recursor 4.8.8: after a restart of Consul that takes 3 seconds, its names stay unknown for two minutes.
#
# With `forward-zones=consul=127.0.0.1:8600`, each query fails while Consul is down. The recursor then throttles the server
# and the name, and caches the SERVFAIL. It keeps returning SERVFAIL, without querying, long after Consul is back.
# With `dont-throttle-netmasks=127.0.0.0/8` and `packetcache-servfail-ttl=0`, it recovers immediately.
#
# Here a small DNS server that knows one name takes Consul's place. Needs Debian 12, and takes two minutes.
# Exits with 1 if the name is back within a minute, or if the two settings don't help.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

apt-get download -qq pdns-recursor=4.8.8* libboost-context1.74.0 libcurl4 libfstrm0 libluajit-5.1-2 libsnmp40 \
    libsodium23 libwrap0 2> /dev/null
for package in *.deb; do dpkg-deb -x "$package" .; done
LD_LIBRARY_PATH=$(dirname "$(find "$folder" -name "libsodium.so.*" | head -n 1)")
export LD_LIBRARY_PATH
usr/sbin/pdns_recursor --version 2>&1 | grep -o "PowerDNS Recursor [0-9.]*"
python3 << 'END_OF_PYTHON'
import os
import socket
import subprocess
import sys
import threading
import time


def udp_socket(port=0):
    found = socket.socket(type=socket.SOCK_DGRAM)
    found.bind(("127.0.0.1", port))
    return found


class Consul:
    """Says 10.0.0.1 to each question, with a TTL of 0."""

    def __init__(self, port=0):
        self.socket = udp_socket(port)
        self.port = self.socket.getsockname()[1]
        self.socket.settimeout(0.1)
        self.runs = True
        self.thread = threading.Thread(target=self.answer)
        self.thread.start()

    def answer(self):
        while self.runs:
            try:
                query, client = self.socket.recvfrom(512)
            except OSError:
                continue
            question = query[12:query.index(b"\0", 12) + 5]
            record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x0a\0\0\1"
            self.socket.sendto(query[:2] + b"\x84\0\0\1\0\1\0\0\0\0" + question + record, client)

    def stop(self):
        self.runs = False
        self.thread.join()
        self.socket.close()


def status(port):
    """The status of a query for web.service.consul: 0 is fine, 2 is SERVFAIL."""
    with udp_socket() as client:
        client.settimeout(5)
        client.sendto(b"\0\1\1\0\0\1\0\0\0\0\0\0\3web\7service\6consul\0\0\1\0\1", ("127.0.0.1", port))
        try:
            return client.recv(512)[3] & 15
        except OSError:
            return None


def seconds_until_right(folder, *settings):
    """The time from Consul's return until the recursor answers again."""
    os.mkdir(folder)
    with udp_socket() as free:
        port = free.getsockname()[1]
    consul = Consul()
    recursor = subprocess.Popen(
        ["usr/sbin/pdns_recursor", f"--config-dir={folder}", f"--socket-dir={folder}", "--local-address=127.0.0.1",
         f"--local-port={port}", f"--forward-zones=consul=127.0.0.1:{consul.port}", "--hint-file=no", *settings],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        while status(port) != 0:
            time.sleep(0.1)
        consul.stop()
        end = time.monotonic() + 3
        while time.monotonic() < end:
            status(port)
            time.sleep(0.5)
        consul = Consul(consul.port)
        back = time.monotonic()
        while status(port) != 0:
            time.sleep(0.5)
        return time.monotonic() - back
    finally:
        consul.stop()
        recursor.terminate()
        recursor.wait()


usual = seconds_until_right("usual")
print(f"usual settings: SERVFAIL for {usual:.0f} s after Consul's return", flush=True)
better = seconds_until_right("better", "--dont-throttle-netmasks=127.0.0.0/8", "--packetcache-servfail-ttl=0")
print(f"dont-throttle-netmasks, packetcache-servfail-ttl=0: for {better:.0f} s")
sys.exit(not (usual > 60 and better < 5))
END_OF_PYTHON
