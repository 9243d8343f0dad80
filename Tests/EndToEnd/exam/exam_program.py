# SPDX-License-Identifier: MIT
"""A small program to run exams against.

It watches a service and calls its instances. `good` and `bad` also run a job while they hold a
lock, and write their role and their instances to $TMPDIR/state.

usage: exam_program.py good|bad|caller|keep-alive|BUG [rotated]

`bad` has three bugs in its use of Consul: it doesn't back off after errors, has no timeout, and
keeps working while it can't renew its session. `caller` has no bug. Neither has `keep-alive`, which
makes all its calls over one connection. The others each have one bug in their calls:
  keeps-dead      never removes an instance from its list
  one-only        takes the first instance of its list
  never-returns   never again calls an instance that has failed
  no-timeout      waits forever for a response
  no-retry        does not try another instance
  old-addresses   looks up each instance's address once
  sticks          keeps the first instance of its first list

With `rotated`, the list starts at its second instance. That is harmless, and fixes no bug.
"""

import http.client
import json
import os
import random
import sys
import threading
import time

FLAW = sys.argv[1]
IS_ROTATED = sys.argv[2:] == ["rotated"]
GOOD = FLAW != "bad"
TTL = 15
# How long the program works after a renewal. It must be shorter than the lock-delay of 15 seconds.
LEASE = 13
instances = {}
empty_since = None
lease_end = 0


def request_consul(method, path, body=None, wait=0):
    """Returns the response's body and index, or raises OSError."""
    connection = http.client.HTTPConnection(
        os.environ["CONSUL_HTTP_ADDR"], timeout=wait + 5 if GOOD else None
    )
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        text = response.read().decode()
    except http.client.HTTPException as error:
        raise OSError(repr(error))
    finally:
        connection.close()

    if response.status != 200:
        raise OSError("%d %s" % (response.status, text))

    return text, int(response.getheader("X-Consul-Index", 0))


def back_off(failures):
    time.sleep(min(2**failures, 10) * random.uniform(0.5, 1) if GOOD else 0.02)


def follow(service):
    index = failures = 0
    while True:
        try:
            text, new = request_consul(
                "GET", "/v1/health/service/%s?passing&wait=10s&index=%d" % (service, index), wait=11
            )
            update_instances(json.loads(text))
            index = new if new >= index else 0
            failures = 0
        except OSError:
            failures += 1
            back_off(failures)


def place_of(entry):
    """An instance without an address has that of its node."""
    return entry["Service"]["Address"] or entry["Node"]["Address"], entry["Service"]["Port"]


def update_instances(entries):
    """Stores the latest list of instances. Ignores an empty list for a while."""
    global instances, empty_since
    empty_since = None if entries else empty_since or time.monotonic()
    if entries or time.monotonic() - empty_since > 45:
        new = {entry["Service"]["ID"]: place_of(entry) for entry in entries}
        if FLAW == "keeps-dead":
            new = {**instances, **new}
        old = {name: first_places.setdefault(name, place) for name, place in new.items()}
        instances = old if FLAW == "old-addresses" else new


first_places = {}


def call():
    """Makes a call every 500 ms. If an instance fails, it tries the next one."""
    failed = set()
    open_connection = kept = None
    while True:
        time.sleep(0.5)

        places = sorted(set(instances.values()) - failed)
        if IS_ROTATED:
            places = places[1:] + places[:1]
        if FLAW == "sticks":
            places = kept = kept or places[:1]
        elif FLAW != "one-only":
            random.shuffle(places)

        for host, port in places[:1] if FLAW == "no-retry" else places:
            timeout = None if FLAW == "no-timeout" else 2
            connection = open_connection or http.client.HTTPConnection(host, port, timeout=timeout)
            open_connection = None
            try:
                connection.request("GET", "/orders/17")
                connection.getresponse().read()
                if FLAW == "keep-alive":
                    open_connection = connection
                break
            except (OSError, http.client.HTTPException):
                if FLAW == "never-returns":
                    failed.add((host, port))
            finally:
                if not open_connection:
                    connection.close()


def retry(*request):
    failures = 0
    while True:
        try:
            return request_consul(*request)[0]
        except OSError:
            failures += 1
            back_off(failures)


def take_lock():
    """Returns a session that holds the lock."""
    while True:
        session = retry("PUT", "/v1/session/create", '{"TTL": "%ds"}' % TTL).split('"')[3]
        try:
            while "true" not in request_consul("PUT", "/v1/kv/jobs/lock?acquire=" + session)[0]:
                time.sleep(3)
                request_consul("PUT", "/v1/session/renew/" + session)
            return session
        except OSError:
            back_off(2)


def work():
    """Writes its progress each second, and renews its session every four seconds."""
    global lease_end
    while True:
        session = take_lock()
        renewed = time.monotonic()
        turn = 0
        while not GOOD or time.monotonic() - renewed < LEASE:
            lease_end = renewed + (LEASE if GOOD else 9999)
            time.sleep(1)
            turn += 1
            try:
                request_consul("PUT", "/v1/kv/jobs/progress", str(turn))
                if time.monotonic() - renewed >= 4:
                    sent = time.monotonic()
                    request_consul("PUT", "/v1/session/renew/" + session)
                    renewed = sent
            except OSError as error:
                if str(error).startswith("404"):
                    break

        lease_end = 0
        try:
            request_consul("PUT", "/v1/session/destroy/" + session)
        except OSError:
            pass


def show_state():
    path = os.path.join(os.environ["TMPDIR"], "state")
    while True:
        with open(path + ".new", "w") as file:
            json.dump({"leader": time.monotonic() < lease_end, "web": sorted(instances)}, file)
        os.replace(path + ".new", path)
        time.sleep(0.25)


if FLAW in ("good", "bad"):
    threading.Thread(target=show_state, daemon=True).start()
    threading.Thread(target=work, daemon=True).start()
threading.Thread(target=follow, args=("web",), daemon=True).start()
call()
