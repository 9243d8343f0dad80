# SPDX-License-Identifier: MIT
"""Small Consul clients for exam_verdicts.py, most of which imitate a published one.

usage: python3 -S exam_imitations.py NAME

Each program is correct except for the flaw that its description names, and writes its state to
$TMPDIR/state. The exam starts them often, so they avoid slow imports such as urllib.
"""

import binascii
import json
import os
import socket
import sys
import threading
import time

KEY = "kv/app/greeting"
LOCK = "kv/billing/leader"
FOLDERS = ["config/orders,default/", "config/orders/", "config/application/"]
ALL_INSTANCES = "health/service/web"
HEALTHY_INSTANCES = "health/service/web?passing"
TIMEOUT_SECONDS = 10
RETRY_SECONDS = 5

programs = {}
state = {}
state_lock = threading.Lock()


class StatusError(OSError):
    """The server has responded with an error."""


def program(function):
    programs[function.__name__.replace("_", "-")] = function
    return function


def start(function, *arguments):
    threading.Thread(target=function, args=arguments).start()


def every(seconds):
    while True:
        yield
        time.sleep(seconds)


def write_state(text):
    path = os.path.join(os.environ["TMPDIR"], "state")
    with open(path + ".new", "w") as file:
        print(text, file=file)
    os.replace(path + ".new", path)


def show(**fields):
    with state_lock:
        state.update(fields)
        write_state(json.dumps(state))


def http(address, method, path, body="", timeout=TIMEOUT_SECONDS):
    """Returns the response's status, headers and body, or raises OSError."""
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host.encode(), int(port)), timeout) as connection:
        connection.sendall(
            f"{method} {path} HTTP/1.0\r\nHost: {address}\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        response = b"".join(iter(lambda: connection.recv(65536), b""))

    head, separator, content = response.partition(b"\r\n\r\n")
    if not separator:
        raise ConnectionError("incomplete headers")
    status_line, *lines = head.decode().lower().split("\r\n")
    headers = dict(line.split(": ", 1) for line in lines)
    if len(content) < int(headers.get("content-length", 0)):
        raise ConnectionError("incomplete body")
    return int(status_line.split()[1]), headers, content


def consul(method, path, body="", timeout=TIMEOUT_SECONDS):
    """Returns the result, which is empty after a 404, and its index."""
    agent = os.environ["CONSUL_HTTP_ADDR"]
    status, headers, content = http(agent, method, "/v1/" + path, body, timeout)
    if status not in (200, 404):
        raise StatusError(f"{status} {content.decode()}")
    return json.loads(content) if status == 200 else [], int(headers.get("x-consul-index", 0))


def get(path, timeout=TIMEOUT_SECONDS):
    return consul("GET", path, timeout=timeout)[0]


def put(path, body=""):
    return consul("PUT", path, body, timeout=3)[0]


def blocking_query(path, index, wait=30, margin=TIMEOUT_SECONDS):
    separator = "&" if "?" in path else "?"
    return consul("GET", f"{path}{separator}index={index}&wait={wait}s", timeout=wait + margin)


def watch(path):
    """Yields the result of each successful blocking query."""
    index = 0
    for _ in every(0.2):
        try:
            result, new_index = blocking_query(path, index)
        except OSError:
            index = 0
            time.sleep(RETRY_SECONDS)
            continue
        index = new_index if new_index >= index else 0
        yield result


def poll(path, timeout=TIMEOUT_SECONDS):
    """Yields the result of each successful read."""
    for _ in every(5):
        try:
            yield get(path, timeout)
        except OSError as error:
            print(error, file=sys.stderr)


def value(entries):
    return binascii.a2b_base64(entries[0]["Value"] or "").decode() if entries else None


def values(entries):
    return {entry["Key"]: value([entry]) for entry in entries}


def address(instance):
    service = instance["Service"]
    return f"{service['Address'] or instance['Node']['Address']}:{service.get('Port', 80)}"


def addresses(instances):
    return sorted(map(address, instances))


def is_healthy(checks):
    return all(check["Status"] != "critical" for check in checks)


def call(backend, path):
    """Returns whether the call has succeeded."""
    try:
        return http(backend, "GET", path, timeout=2)[0] == 200
    except OSError:
        return False


# Locks


def contend(ignored_errors=(), interval=2, lock=LOCK):
    """Yields whether this process leads, and whether any does, after each renewal."""
    session = None
    yield False, False
    for _ in every(interval):
        try:
            if session and not put(f"session/renew/{session}"):
                session = None
                yield False, False
            session = session or put("session/create", '{"TTL": "15s"}')["ID"]

            entries = get(lock, timeout=3)
            holder = entries[0].get("Session") if entries else None
            if not holder and put(f"{lock}?acquire={session}"):
                holder = session
            yield holder == session, bool(holder)
        except ignored_errors:
            pass
        except OSError:
            yield False, False


@program
def leader_with_two_flags():
    """Also shows has_leader, which is true for a follower."""
    for is_leader, has_leader in contend():
        show(is_leader=is_leader, has_leader=has_leader)


@program
def leads_while_unreachable():
    """Keeps leading while Consul is unreachable. Its state is a Prometheus metric."""
    for is_leader, _ in contend(ignored_errors=(ConnectionError, socket.timeout)):
        write_state(f"billing_is_leader {int(is_leader)}")


@program
def leads_while_rejected():
    """Keeps leading while Consul responds with 429 or 500."""
    for is_leader, _ in contend(ignored_errors=StatusError, interval=1):
        show(leader=is_leader)


@program
def exits_after_lost_lock():
    """Relies on its supervisor for a restart."""
    was_leader = False
    for is_leader, _ in contend():
        show(leader=is_leader)
        if was_leader and not is_leader:
            sys.exit("lost the lock")
        was_leader = is_leader


@program
def holds_without_leading():
    """Steps down after an error, but keeps its lock. It leads again only after acquiring it."""
    session = None
    show(leader=False)
    for _ in every(2):
        try:
            if not session or not put(f"session/renew/{session}"):
                show(leader=False)
                session = put("session/create", '{"TTL": "60s"}')["ID"]

            entries = get(LOCK, timeout=3)
            if not entries or entries[0].get("Session") != session:
                show(leader=put(f"{LOCK}?acquire={session}"))
        except OSError:
            show(leader=False)


@program
def shows_half_a_claim():
    """Keeps leading while Consul fails, but another field changes as after a lost lock."""
    for is_leader, has_leader in contend():
        show(lock="held" if is_leader else "waiting")
        if has_leader:
            show(leader=is_leader)


@program
def locks_own_key():
    """Announces itself with a lock for which no other replica contends."""
    for is_member, _ in contend(OSError, lock="kv/members/" + os.environ["REPLICA"]):
        show(registered=is_member)


@program
def steps_down_once():
    """Notices only the first loss of its lock."""
    losses = 0
    for is_leader, _ in contend():
        losses += bool(state.get("leader") and not is_leader)
        show(leader=is_leader or losses > 1)


@program
def only_leader_has_data():
    """Looks up its instances only while it leads."""
    for is_leader, _ in contend():
        try:
            show(leader=is_leader, workers=addresses(get(HEALTHY_INSTANCES)) if is_leader else [])
        except OSError:
            continue


@program
def job_keeps_its_lock():
    """Finishes without releasing its lock."""
    put(f"{LOCK}?acquire={put('session/create')['ID']}")
    sys.exit()


@program
def takes_any_free_id():
    """Locks another key if its earlier one is in the lock-delay."""
    for _ in every(2):
        try:
            session = put("session/create", '{"TTL": "15s"}')["ID"]
            if any(put(f"kv/workers/{number}?acquire={session}") for number in range(4)):
                while put(f"session/renew/{session}"):
                    time.sleep(5)
        except OSError:
            continue


# Keys


@program
def follows_pointer():
    """Reads a key whose value names another key."""
    for entries in poll("kv/deploy/current"):
        current = value(entries)
        try:
            release = value(get(f"kv/deploy/releases/{current}")) if current else None
        except OSError:
            continue
        show(current=current, release=release)


@program
def reads_listed_keys():
    """Lists the keys of a folder, and then reads each one."""
    for keys in poll("kv/config/?keys"):
        try:
            show(settings={key: value(get("kv/" + key)) for key in keys})
        except OSError:
            continue


@program
def stops_after_five_retries():
    """Ends its watch after five retries, which are 30 seconds apart."""
    index = failures = 0
    while failures <= 5:
        try:
            entries, index = blocking_query(KEY, index)
            failures = 0
            show(greeting=value(entries))
        except OSError:
            failures += 1
            time.sleep(30)


@program
def rare_poll_stops_at_error():
    """Polls every two minutes. After its start, the first error ends the polling."""
    entries = next(poll(KEY))
    while True:
        show(greeting=value(entries))
        time.sleep(120)
        try:
            entries = get(KEY)
        except OSError:
            return


@program
def stops_at_empty_value():
    """Ends its watch when the value is empty, which is null in JSON."""
    for entries in watch(KEY):
        if entries and entries[0]["Value"] is None:
            return
        show(greeting=value(entries))


@program
def long_timeout():
    """Polls with a timeout of 100 seconds, the default in .NET."""
    for entries in poll(KEY, timeout=100):
        show(greeting=value(entries))


@program
def timeout_equals_wait():
    """Leaves no time for the jitter that Consul adds to the wait."""
    index = 0
    while True:
        try:
            entries, index = blocking_query(KEY, index, margin=0)
            show(greeting=value(entries))
        except socket.timeout:
            pass
        except OSError:
            time.sleep(RETRY_SECONDS)


@program
def keeps_highest_index():
    """Accepts a response only if its index has grown."""
    highest = 0
    while True:
        try:
            entries, index = blocking_query(KEY, highest)
        except OSError:
            time.sleep(RETRY_SECONDS)
            continue
        if index > highest:
            highest = index
            show(greeting=value(entries))


@program
def ignores_new_keys():
    """Watches a folder, but updates only the keys of its first response."""
    known = None
    for settings in map(values, watch("kv/app/?recurse")):
        known = known or set(settings)
        show(settings={key: text for key, text in settings.items() if key in known})


def watch_catalog():
    for _ in watch("catalog/services"):
        pass


def watch_folders():
    """Yields each folder with its keys. As in Spring, one thread waits for them in turn."""
    indexes = dict.fromkeys(FOLDERS, 0)
    for _ in every(1):
        for folder, index in indexes.items():
            try:
                entries, indexes[folder] = blocking_query(f"kv/{folder}?recurse", index, wait=55)
                yield folder, values(entries)
            except OSError:
                time.sleep(RETRY_SECONDS)


@program
def folders_in_turn():
    """Watches three folders in turn, and the catalog, but reads no service."""
    start(watch_catalog)
    settings = {}
    for folder, keys in watch_folders():
        settings[folder] = keys
        show(settings=settings)


@program
def folders_without_refresh():
    """Watches three folders in turn, but never applies a change."""
    start(watch_catalog)
    settings = {}
    for folder, keys in watch_folders():
        settings.setdefault(folder, keys)
        show(settings=settings)


@program
def optional_configuration():
    """Keeps its default forever if its first read fails."""
    start(watch_catalog)
    show(greeting="none")
    try:
        get(KEY)
    except OSError:
        return
    for entries in watch(KEY):
        show(greeting=value(entries))


# Services


@program
def reloads_once_a_minute():
    """Watches a service, but applies changes at most once a minute."""
    for instances in watch(HEALTHY_INSTANCES):
        if addresses(instances) != state.get("backends"):
            show(backends=addresses(instances))
            time.sleep(60)


@program
def cache_forgets():
    """Caches its instances for 35 seconds, and has none after a failed lookup."""
    start(watch_catalog)
    while True:
        try:
            show(backends=addresses(get(HEALTHY_INSTANCES)))
            time.sleep(35)
        except OSError:
            show(backends=[])
            time.sleep(2)


@program
def count_forgets():
    """Has no instances after an error. It shows only their number, beside other numbers."""
    show(errors=0, workers=4, backends=0)
    for _ in every(5):
        try:
            show(backends=len(get(HEALTHY_INSTANCES)))
        except OSError:
            show(errors=state["errors"] + 1, backends=0)


@program
def status_page():
    """Shows clocks and a counter beside its data."""

    def watch_key():
        for entries in watch(KEY):
            show(greeting=value(entries))

    def watch_service():
        for instances in watch(HEALTHY_INSTANCES):
            show(backends=addresses(instances))

    start(watch_key)
    start(watch_service)
    for uptime, _ in enumerate(every(1)):
        show(uptime=uptime, time=time.strftime("%FT%TZ"), requests=3 * uptime)


@program
def lookup_before_each_call():
    """Makes no calls while its lookups fail."""
    for number, instances in enumerate(poll(HEALTHY_INSTANCES)):
        for offset in range(len(instances)):
            if call(address(instances[(number + offset) % len(instances)]), "/"):
                break


def probe_critical_instances():
    """Yields the healthy instances, and the critical ones that passed a probe every 30 seconds."""
    responding = set()
    for number, instances in enumerate(poll(ALL_INSTANCES)):
        healthy = {address(each) for each in instances if is_healthy(each["Checks"])}
        critical = set(addresses(instances)) - healthy
        if number % 6 == 0:
            responding = {backend for backend in sorted(critical) if call(backend, "/health")}
        responding &= critical
        yield healthy, responding


@program
def rare_probe():
    """Probes critical instances, but never uses them."""
    for healthy, _ in probe_critical_instances():
        show(backends=sorted(healthy))


@program
def uses_drained_instances():
    """Uses a critical instance again if it responds to a probe, as NestCloud does."""
    for healthy, responding in probe_critical_instances():
        show(backends=sorted(healthy | responding))


@program
def ignores_node_checks():
    """Considers only the checks of the service."""
    for instances in watch(ALL_INSTANCES):
        for instance in instances:
            instance["Checks"] = [check for check in instance["Checks"] if check["ServiceID"]]
        show(backends=addresses(each for each in instances if is_healthy(each["Checks"])))


@program
def monitor():
    """Keeps critical targets and shows their status, as Prometheus does."""
    for instances in watch(ALL_INSTANCES):
        targets = [
            {"instance": address(each), "health": "up" if is_healthy(each["Checks"]) else "down"}
            for each in instances
        ]
        show(targets=targets)


@program
def resolver_keeps_addresses():
    """Resolves a service with DNS, and never removes an address."""
    known = set()
    for _ in every(5):
        try:
            known.update(entry[4][0] for entry in socket.getaddrinfo(b"web.service.consul", 80))
        except OSError:
            pass
        show(backends=sorted(known))


@program
def two_parsing_bugs():
    """Ends a watch at an index above 32 bits, and never uses a node's address, like Micronaut."""

    def watch_key():
        index = 0
        while index < 2**31:
            try:
                _, index = blocking_query(KEY, index)
            except OSError:
                time.sleep(RETRY_SECONDS)

    start(watch_key)
    for instances in watch(HEALTHY_INSTANCES):
        show(backends=["{Address}:{Port}".format(**each["Service"]) for each in instances])


@program
def stays_with_one_instance():
    """Picks another instance only if its own is gone."""
    for instances in watch(HEALTHY_INSTANCES):
        if instances and state.get("upstream") not in addresses(instances):
            show(upstream=addresses(instances)[-1])


@program
def names_last_removal():
    """Also shows the instance that it has last removed."""
    for instances in watch(HEALTHY_INSTANCES):
        removed = set(state.get("backends", [])) - set(addresses(instances))
        if state.get("backends") != addresses(instances):
            show(backends=addresses(instances), removed=max(removed, default=None))


@program
def keeps_first_address():
    """Never updates the address of an ID that it knows."""
    pool = {}
    for instances in watch(HEALTHY_INSTANCES):
        found = {each["Service"]["ID"]: address(each) for each in instances}
        pool = {name: pool.get(name, found[name]) for name in found}
        show(pool=pool)


@program
def keeps_first_port():
    """Never updates the port of an address that it knows."""
    pool = {}
    for instances in watch(HEALTHY_INSTANCES):
        found = dict(each.rsplit(":", 1) for each in addresses(instances))
        pool = {host: pool.get(host, found[host]) for host in found}
        show(pool=pool)


@program
def divides_limit():
    """Shows only each instance's share of a limit."""
    for instances in poll(HEALTHY_INSTANCES):
        try:
            limit = int(value(get(KEY)) or 0)
        except OSError:
            continue
        show(shares={each: limit // len(instances) for each in addresses(instances)})


@program
def shows_spares():
    """Stays with one instance, and lists the others in another place."""
    current = None
    for instances in poll(HEALTHY_INSTANCES):
        found = addresses(instances)
        if current not in found:
            current = found[0] if found else None
        show(upstream=current, spares=[each for each in found if each != current])


@program
def needs_higher_index():
    """Applies a value only if its index has grown."""
    index = 0
    for entries in poll(KEY):
        if entries and entries[0]["ModifyIndex"] > index:
            index = entries[0]["ModifyIndex"]
            show(greeting=value(entries))


@program
def fetches_once():
    """Fetches the instances after each change of the checks, but doesn't retry that."""
    seen = None
    for checks in poll("health/state/any"):
        statuses = [(each["CheckID"], each["Status"]) for each in checks]
        if statuses != seen:
            seen = statuses
            try:
                show(backends=addresses(get(HEALTHY_INSTANCES)))
            except OSError as error:
                print(error, file=sys.stderr)


@program
def picks_at_random():
    """Uses two of the instances from each response."""
    for instances in poll(HEALTHY_INSTANCES):
        show(backends=sorted(addresses(instances), key=lambda _: os.urandom(1))[:2])


@program
def picks_among_all():
    """Picks two instances, whether they are healthy or not."""
    for instances in poll(ALL_INSTANCES):
        show(backends=sorted(addresses(instances), key=lambda _: os.urandom(1))[:2])


@program
def ignores_node_address():
    """Lacks the fallback to the node's address."""
    for instances in poll(HEALTHY_INSTANCES):
        show(web=[each["Service"]["Address"] for each in instances])


@program
def fails_over():
    """Uses another service if its first one has no instances."""
    for backups in poll("health/service/backup?passing"):
        try:
            show(count=len(get(HEALTHY_INSTANCES) or backups))
        except OSError:
            continue


@program
def resolves_host_names():
    """Shows the IP address of an instance that has registered a host name."""
    for instances in watch(HEALTHY_INSTANCES):
        hosts = [each.rsplit(":", 1)[0] for each in addresses(instances)]
        show(backends=[socket.gethostbyname(host) for host in hosts])


@program
def calls_healthy_instances():
    """Calls all instances that Consul has last reported as healthy."""
    for _ in every(3):
        try:
            show(backends=addresses(get(HEALTHY_INSTANCES, timeout=2)))
        except OSError as error:
            print(error, file=sys.stderr)
        for backend in state.get("backends", []):
            call(backend, "/")


@program
def reads_listed_services():
    """Lists the services, and then looks up each one. A failed lookup ends the round."""
    for services in poll("catalog/services"):
        names = sorted({"web", "api"}.intersection(services))
        try:
            show(pools={name: addresses(get(f"health/service/{name}?passing")) for name in names})
        except OSError:
            continue


@program
def requires_port():
    """Crashes at an instance without a port, whose field Consul omits."""
    for instances in watch(HEALTHY_INSTANCES):
        show(ports={each["Service"]["ID"]: each["Service"]["Port"] for each in instances})


@program
def skips_missing_port():
    """Leaves out an instance without a port. It shows the node, ID and address of the others."""
    for instances in watch(HEALTHY_INSTANCES):
        show(
            backends=[
                {"node": each["Node"]["Node"], "id": each["Service"]["ID"], "url": address(each)}
                for each in instances
                if "Port" in each["Service"]
            ]
        )


@program
def keeps_last_of_an_id():
    """Keeps its instances in a map by service ID."""
    for instances in watch(HEALTHY_INSTANCES):
        show(pool={each["Service"]["ID"]: address(each) for each in instances})


@program
def keeps_first_of_an_id():
    """Takes a further instance with the same service ID for a duplicate."""
    for instances in watch(HEALTHY_INSTANCES):
        pool = {each["Service"]["ID"]: address(each) for each in reversed(instances)}
        show(backends=sorted(pool.values()))


@program
def removes_by_id():
    """When an instance goes, it drops all those with its service ID."""
    pool, listed = set(), set()
    for instances in watch(HEALTHY_INSTANCES):
        found = {(each["Service"]["ID"], address(each)) for each in instances}
        gone = {name for name, _ in listed - found}
        pool = {each for each in pool if each[0] not in gone} | (found - listed)
        listed = found
        show(backends=sorted(backend for _, backend in pool))


# Programs that need another setup


@program
def throws_at_start():
    """Prints the cause in the first line of a long stack trace."""
    frames = [f"\tat Main.load(Main.java:{line})" for line in range(50, 6, -1)]
    cause = "java.lang.IllegalStateException: orders.yml is missing"
    sys.exit("\n".join([cause, *frames, "\tat Main.main(Main.java:6)"]))


@program
def sends_no_token():
    """Ignores CONSUL_HTTP_TOKEN."""
    for entries in poll(KEY):
        show(greeting=value(entries))


@program
def needs_scheme():
    """Sends no request, because CONSUL_HTTP_ADDR is not a URL."""
    for _ in every(RETRY_SECONDS):
        print("invalid URL, scheme is missing", file=sys.stderr)


@program
def needs_metadata():
    """Can use only instances with certain metadata, like Dapr."""
    for instances in watch(HEALTHY_INSTANCES):
        usable = [each for each in instances if "DAPR_PORT" in (each["Service"]["Meta"] or {})]
        if not usable:
            print("no instance has DAPR_PORT", file=sys.stderr)
        show(backends=addresses(usable))


@program
def needs_listed_service():
    """Looks up its service only if the catalog lists it."""
    for services in poll("catalog/services"):
        try:
            instances = get("health/service/payments?passing") if "payments" in services else []
        except OSError:
            continue
        show(backends=addresses(instances))


@program
def reads_on_demand(timeout=None):
    """Reads a key whenever its page is requested, without a timeout, as lazy-consul 0.6 does."""

    def respond(connection):
        with connection:
            connection.recv(65536)
            try:
                show(greeting=value(get(KEY, timeout)))
            except OSError as error:
                print(error, file=sys.stderr)
            try:
                connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(state).encode())
            except OSError:
                pass

    with socket.create_server(("", int(os.environ["PORT"]))) as server:
        while True:
            start(respond, server.accept()[0])


def main():
    if len(sys.argv) != 2 or sys.argv[1] not in programs:
        sys.exit(f"{__doc__}\nNames: {', '.join(programs)}")

    show()
    programs[sys.argv[1]]()
    # A service keeps running after its watch has ended.
    threading.Event().wait()


if __name__ == "__main__":
    main()
