# SPDX-License-Identifier: MIT
"""The restart of a client agent's process, in a new cluster and in one that has worked for long.

usage: restart.py BINARY [MINUTES]

Three servers and a client agent have a process each. Four clients read and write as fast as they can, for 5 minutes by default.
"""
import http.client
import os
import subprocess
import sys
import tempfile
import threading
import time

NETWORK = "127.%d.%d." % (os.getpid() >> 8 & 127 | 128, os.getpid() & 255)


def ask(connection, method, path, body=None):
    connection.request(method, path, body)
    answer = connection.getresponse()
    answer.read()
    return answer.status


def start(binary, folder, number):
    address = NETWORK + str(number)
    role = ["-server", "-bootstrap-expect=3"] if number < 4 else []
    return subprocess.Popen(
        [binary, "agent", "-node=n%d" % number, "-bind", address, "-client", address, "-sim-addr", address + ":8400",
         "-data-dir=%s/%d" % (folder, number), "-retry-join=%s1" % NETWORK, *role], stdout=subprocess.DEVNULL)


def await_answer():
    """Waits until the client agent has read a key from the servers."""
    while True:
        try:
            if ask(http.client.HTTPConnection(NETWORK + "4", 8500), "GET", "/v1/kv/0") in (200, 404):
                return
        except (OSError, http.client.HTTPException):
            pass
        time.sleep(0.002)


def work(number, end, counts):
    connection = http.client.HTTPConnection(NETWORK + str(number), 8500)
    while time.monotonic() < end:
        counts[number] += 1
        is_write = counts[number] % 3 == 0
        ask(connection, "PUT" if is_write else "GET", "/v1/kv/%d" % (counts[number] % 100), "x" if is_write else None)


def measure(binary, minutes):
    """Returns the median seconds of a restart before and after the load, the requests, and a server's most MB in each half of it."""
    with tempfile.TemporaryDirectory() as folder:
        processes = [start(binary, folder, number) for number in (1, 2, 3, 4)]

        def restart():
            processes[3].kill()
            processes[3].wait()
            time.sleep(1)
            begin = time.monotonic()
            processes[3] = start(binary, folder, 4)
            await_answer()
            return time.monotonic() - begin

        def load(seconds):
            clients = [threading.Thread(target=work, args=(number, time.monotonic() + seconds, counts)) for number in counts]
            for client in clients:
                client.start()
            for client in clients:
                client.join()
            return int(open("/proc/%d/status" % processes[0].pid).read().split("VmHWM:")[1].split()[0]) / 1024

        try:
            await_answer()
            counts = dict.fromkeys((1, 2, 3, 4), 0)
            new = sorted(restart() for _ in range(3))[1]
            memory, old = [load(minutes * 30), load(minutes * 30)], []
            for _ in range(3):
                old.append(restart())
                load(5)
            return new, sorted(old)[1], sum(counts.values()), memory
        finally:
            for process in processes:
                process.kill()
                process.wait()


if __name__ == "__main__":
    new, old, requests, memory = measure(sys.argv[1], float(sys.argv[2]) if len(sys.argv) > 2 else 5)
    print("restart in a new cluster: %.3f s; after %d requests: %.3f s, %.1f ×" % (new, requests, old, old / new))
    print("most memory of a server: %d MB after half of them, %d MB after all" % tuple(memory))
