# SPDX-License-Identifier: MIT
"""A small program for an exam: it follows a service and calls its instances, and does a job while it holds a lock.

usage: exam_program.py good|bad|keep-alive|FLAW

The bad one has four flaws towards Consul: it does not pause after errors, has no timeout, ignores an index that goes back, and works on
without its lock. The program keep-alive has no flaw: it makes all its calls over one connection. The others have one flaw in their calls:
  keeps-dead      never removes an instance from its list
  one-only        takes the first instance of its list
  never-returns   never again calls an instance that has failed
  no-timeout      waits for an answer for ever
  no-retry        does not try another instance
  old-addresses   looks up each instance's address once
"""

import http.client
import json
import os
import random
import sys
import threading
import time

FLAW = sys.argv[1]
GOOD = FLAW != "bad"
TTL = 15
instances = {}


def ask(method, path, body=None, wait=0):
    """Returns an answer's body and its index, or raises an OSError."""
    connection = http.client.HTTPConnection(
        os.environ["CONSUL_HTTP_ADDR"], timeout=wait + 5 if GOOD else None
    )
    try:
        connection.request(method, path, body)
        answer = connection.getresponse()
        text = answer.read().decode()
    except http.client.HTTPException as error:
        raise OSError(repr(error))
    finally:
        connection.close()
    if answer.status != 200:
        raise OSError("%d %s" % (answer.status, text))
    return text, int(answer.getheader("X-Consul-Index", 0))


def rest(failures):
    if GOOD:
        time.sleep(min(2**failures, 10) * random.uniform(0.5, 1))


def follow(service):
    index = failures = 0
    while True:
        try:
            text, new = ask(
                "GET", "/v1/health/service/%s?passing&wait=10s&index=%d" % (service, index), wait=11
            )
            note([entry["Service"] for entry in json.loads(text)])
            index = new if new >= index else 0 if GOOD else index
            failures = 0
        except OSError:
            failures += 1
            rest(failures)


def note(services):
    """Keeps the latest list of instances. An empty one is more often Consul's mistake than true."""
    global instances
    if services:
        new = {service["ID"]: (service["Address"], service["Port"]) for service in services}
        if FLAW == "keeps-dead":
            new = {**instances, **new}
        if FLAW == "old-addresses":
            new = {name: first_places.setdefault(name, place) for name, place in new.items()}
        instances = new


first_places = {}


def call():
    """Makes a call every 200 ms. If an instance fails, it tries the next one."""
    failed = set()
    open_connection = None
    while True:
        time.sleep(0.2)
        places = sorted(set(instances.values()) - failed)
        if FLAW != "one-only":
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


def until_it_works(*request):
    failures = 0
    while True:
        try:
            return ask(*request)[0]
        except OSError:
            failures += 1
            rest(failures)


def take_lock():
    """Returns a session that holds the lock."""
    session = until_it_works("PUT", "/v1/session/create", '{"TTL": "%ds"}' % TTL).split('"')[3]
    while until_it_works("PUT", "/v1/kv/jobs/lock?acquire=" + session, "x").strip() != "true":
        time.sleep(3)
    return session


def work():
    """Writes its progress each second, and renews its session every five seconds."""
    while True:
        session, renewed, turn = take_lock(), time.monotonic(), 0
        while not GOOD or time.monotonic() - renewed < TTL:
            time.sleep(1)
            turn += 1
            try:
                ask("PUT", "/v1/kv/jobs/progress", str(turn))
                if turn % 5 == 0:
                    ask("PUT", "/v1/session/renew/" + session)
                    renewed = time.monotonic()
            except OSError as error:
                if GOOD and str(error).startswith("404"):
                    break
        try:
            ask("PUT", "/v1/session/destroy/" + session)
        except OSError:
            pass


threading.Thread(target=follow, args=("web",), daemon=True).start()
threading.Thread(target=call, daemon=True).start()
work()
