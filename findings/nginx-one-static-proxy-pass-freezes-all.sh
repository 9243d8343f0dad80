#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# nginx 1.22.1: one plain `proxy_pass` stops the resolver for all others of the same name.
#
# To follow a service in DNS, people put its name into a variable:
#     resolver 127.0.0.1:8600;  set $web http://web.service.consul:8080;  proxy_pass $web;
# That works until any other server block has `proxy_pass http://web.service.consul:8080;`. nginx looks this name up once,
# at its start, and the variable gets these addresses, too. There is no DNS query any more, and no warning.
#
# Here the name is localhost, which nginx finds at its start without Consul. Its resolver has another address for it.
# Needs Debian 12. Exits with 1 if the resolver is queried in both cases.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

apt-get download -qq nginx=1.22.1* 2> /dev/null
dpkg-deb -x nginx_*.deb .
usr/sbin/nginx -v
python3 << 'END_OF_PYTHON'
import socket
import subprocess
import sys
import threading
import time
import urllib.request

dns = socket.socket(type=socket.SOCK_DGRAM)
dns.bind(("127.0.0.1", 0))
queries = []


def answer_queries():
    """Says 127.0.0.2 to each question for an IPv4 address, and nothing to others."""
    while True:
        query, client = dns.recvfrom(512)
        question = query[12:query.index(b"\0", 12) + 5]
        queries.append(question)
        found = question[-4:-2] == b"\0\1"
        record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\2" if found else b""
        dns.sendto(query[:2] + b"\x84\0\0\1\0" + bytes([found]) + b"\0\0\0\0" + question + record, client)


threading.Thread(target=answer_queries, daemon=True).start()
with socket.socket() as first, socket.socket() as second:
    first.bind(("127.0.0.1", 0))
    second.bind(("127.0.0.1", 0))
    front, port = first.getsockname()[1], second.getsockname()[1]


def address_behind_nginx(plain):
    """Starts nginx, and returns where it sends a request."""
    with open("nginx.conf", "w") as file:
        file.write(f"""
            daemon off;  master_process off;  pid nginx.pid;  error_log stderr crit;
            events {{}}
            http {{
                access_log off;  resolver 127.0.0.1:{dns.getsockname()[1]};
                server {{ listen 127.0.0.1:{front};  set $web http://localhost:{port};  location / {{ proxy_pass $web; }} }}
                server {{ listen 127.0.0.1:{port};  location / {{ return 200 127.0.0.1; }} }}
                server {{ listen 127.0.0.2:{port};  location / {{ return 200 127.0.0.2; }} }}
                server {{ listen 127.0.0.3:{front};  location / {{ {plain} }} }}
            }}""")
    queries.clear()
    nginx = subprocess.Popen(["usr/sbin/nginx", "-p", ".", "-c", "nginx.conf", "-e", "stderr"])
    try:
        for _ in range(100):
            try:
                return urllib.request.urlopen(f"http://127.0.0.1:{front}/").read().decode()
            except urllib.error.URLError:
                time.sleep(0.1)
    finally:
        nginx.terminate()
        nginx.wait()


found = []
for other in "return 204;", f"proxy_pass http://localhost:{port};":
    found.append(address_behind_nginx(other))
    print(f"another server block has `{other}`: {len(queries)} DNS queries, proxy_pass $web goes to {found[-1]}")
sys.exit(found != ["127.0.0.2", "127.0.0.1"])
END_OF_PYTHON
