# SPDX-License-Identifier: MIT
"""Tests the web UI in a real browser.

usage: web_ui.py BINARY

Injects and heals faults, changes instances, edits a key, plays back a scenario and a recording, and
displays hostile names. Exits with status 1 if the web UI shows something wrong or the browser reports an error.
Skipped without Chromium and chromedriver.
"""

import json
import os
import pathlib
import shutil
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from browser import IS_INSTALLED, Browser
from simulated_cluster import Cluster

HOSTILE = [
    "<script src=x>",
    "<img src=x onerror=alert(1)>",
    "x" * 10000,
    "\u202ereversed \u05e9\u05dc\u05d5\u05dd",
]


# Gives agents and instances the names that they have in a copy of a cloud datacenter.
USE_HOST_NAMES = r"""
const parse = JSON.parse;
JSON.parse = text => parse(text
  .replace(/"web-(\d+)"/g, '"web/c$1"')
  .replace(/("|"web\/)([sc])(\d+)(?=")/g, (_, start, role, number) =>
    `${start}ip-10-20-${role === "s" ? 10 : 30}-${number}.eu-west-1.compute.internal`));
"""

READ_FAULT_IDS = """
return [...document.querySelectorAll(".controls li")].map(item => item.textContent.split(" ")[0]);
"""

FIND_OVERFLOWING_LABELS = """
return [...document.querySelectorAll("#cluster .node")]
  .filter(node => node.querySelector("text").getBBox().width > node.children[1].getBBox().width)
  .map(node => node.ariaLabel);
"""

READ_TEXTS = "return [...document.querySelectorAll(arguments[0])].map(item => item.textContent)"


def check(description, condition, *details):
    if not condition:
        sys.exit("web UI: check failed: %s %s" % (description, details))


def send(address, method, target, body=None, program="web_ui.py"):
    """Returns the response body, which is empty after an error."""
    data = json.dumps(body).encode() if isinstance(body, dict) else body
    # HTTP sends UTF-8 in headers as it is, but Python wants it as Latin-1.
    headers = {"User-Agent": program.encode().decode("latin-1")}
    request = urllib.request.Request(
        "http://%s%s" % (address, target), data, headers, method=method
    )
    try:
        with urllib.request.urlopen(request, timeout=10) as response:
            return response.read()
    except urllib.error.HTTPError:
        return b""


def active_faults(cluster):
    return json.loads(send(cluster.sim_addr, "GET", "/sim/v1/faults"))


def check_console(browser):
    errors = browser.errors()
    check("the browser's console is empty", not errors, errors)


def inject_and_heal(browser, cluster):
    agents = json.loads(send(cluster.sim_addr, "GET", "/sim/v1/cluster"))["agents"]
    leader = next(agent["name"] for agent in agents if agent["leader"])
    others = [name for name in cluster.agents if name != leader]
    browser.find("li", leader + " is the leader of dc1")
    browser.click("[role=button]", leader, "leader")
    browser.click("button", "Crash")
    browser.find("li", leader + " is down")
    browser.wait(
        "a new leader",
        lambda: any(
            name + " is the leader of dc1" in browser.run("return document.body.innerText")
            for name in others
        ),
    )
    browser.click("[role=button]", others[0])
    browser.click("button", "Add latency")
    browser.click("button", "Heal all faults")
    browser.find("[role=button]", leader, "follower")
    check("no fault is left", active_faults(cluster) == [])


def copy_command(browser, cluster):
    """The command for the last action must include the address, and wrap only between words."""
    browser.find("#cluster [aria-label^='Link from c1 to s']")
    browser.click("#cluster .node", "c1")
    browser.click("button", "Isolate")

    command = "fake-consul sim partition c1 -sim-addr=" + cluster.sim_addr
    browser.find(".snippets code", command)

    heights = browser.run(
        "return [...document.querySelectorAll('.snippets code span')].map(word => word.offsetHeight)"
    )
    check("no word of the command is broken", len(set(heights)) == 1, heights)
    cluster.sim("heal")


def kill_instance(browser, cluster):
    """Crashes a service instance that still receives calls."""
    instances = json.loads(send(cluster.sim_addr, "GET", "/sim/v1/instances"))
    address = next(instance["address"] for instance in instances if instance["name"] == "web-2")
    browser.click(".instances button", "web-2", "no calls")
    check("the instance responds", b"web-2" in send(address, "GET", "/"))
    browser.find(".instances button", "web-2", "/s")
    browser.click("button", "Crash")
    browser.find(".instances button.down", "web-2")
    for _ in range(3):
        try:
            send(address, "GET", "/")
            check("a dead instance refuses calls", False)
        except urllib.error.URLError:
            pass

    browser.find(".instances button.called", "web-2", "3 calls")
    browser.find("li", "web-2 is down, but still receiving calls")
    browser.click("button", "Start")
    browser.find(".instances button.running", "web-2")
    browser.click("button", "Scale web to 4")
    browser.find(".instances button.running", "web-4")


def check_failed_calls_come_first(browser):
    """The lane of the failed calls must be visible without scrolling."""
    browser.find("#cluster [role=option]", "web", " failed")
    bottom = browser.run(
        """const lanes = [...document.querySelectorAll("#cluster [role=option]")];
        const lane = lanes.find(lane => /^web\\s.* failed/.test(lane.ariaLabel));
        return lane.getBoundingClientRect().bottom + scrollY"""
    )
    check("the failed calls are in the window", bottom <= browser.run("return innerHeight"), bottom)


def select_past_time(browser):
    """Clicks the timeline. The cluster at that time must stay visible above the requests."""
    browser.run("scrollTo(0, document.body.scrollHeight)")
    browser.click_with_mouse("#cluster [aria-label=Timeline]")
    browser.find("h2", "At ")
    # The number of requests at that time depends on the machine's speed, and can be one.
    browser.find("h2", "request", " around ")

    read_edges = "const { top, bottom } = document.querySelector('.map').getBoundingClientRect(); return [top, bottom]"
    top, bottom = browser.run(read_edges)
    check(
        "the cluster is in the window",
        top >= 0 and bottom <= browser.run("return innerHeight * .6"),
        top,
        bottom,
    )
    browser.click("button", "Back to now")


def use_fault_form(browser, cluster):
    """Fills in the forms of a link fault, a wire rule and a named failure."""
    browser.click("summary", "More faults")
    browser.type("lose", "details select", "lose")
    browser.type("followers", "details input[list=selectors]")
    browser.type("1/2", "details input[placeholder='0.1']")
    browser.click("details button", "Inject")

    # The form ignores a click until it has the response to the last one, and shows its command.
    browser.find(".snippets code", "sim lose")
    (fault,) = active_faults(cluster)
    values = [fault.get(name) for name in ("kind", "selector", "ratio")]
    check("the fault is as in the form", values == ["lose", "followers", "1/2"], fault)
    browser.type("wire", "details select", "wire rule")
    browser.type("delay", "details .fields select", "Delay: fixed")
    browser.type("50ms", "details input[placeholder='200ms']")
    browser.click("details button", "Inject")

    browser.find(".snippets code", "50ms")
    browser.find(".controls li", "wire delay")
    browser.type("index-zero", "details select", "index-zero")
    browser.type("1h", "details input[placeholder='30s']")
    browser.click("details button", "Inject")

    browser.find(".controls li", "fail index-zero", "ends in")
    browser.find(".snippets code", "sim fail index-zero -for 1h")
    browser.find(".controls li", fault["id"] + " lose followers (s")
    rule = active_faults(cluster)[1]["rule"]
    check("the rule is as in the form", rule["actions"] == [{"delay": {"fixed": "50ms"}}], rule)


def undo_one_at_a_time(browser, cluster):
    """Each button ends only its own fault, even if another one has the same name."""
    cluster.sim("clock", "pause")
    cluster.sim("fail", "index-zero")
    browser.find("button", "Resume")
    ids = [fault["id"] for fault in active_faults(cluster)]
    check("four faults are active", len(ids) == 4, ids)
    while ids:
        browser.click(".controls li button", "Undo %s " % ids.pop())
        browser.wait(
            "only %s to be listed" % ids,
            lambda: browser.run(READ_FAULT_IDS) == ids,
        )

    check("no fault is left", active_faults(cluster) == [])
    cluster.sim("clock", "resume")


def edit_key(browser, cluster):
    address = cluster.agents["s1"]
    browser.wait(
        "an agent that writes again", lambda: send(address, "PUT", "/v1/kv/shop/color", b"blue")
    )
    browser.click("a", "Catalog")
    for link in ("Keys", "shop/", "color"):
        browser.click("#catalog a", link)

    browser.wait(
        "the value",
        lambda: browser.run("return document.querySelector('textarea').value") == "blue",
    )
    browser.type("-green", "textarea")
    browser.press("Control", "Enter")
    browser.find("[role=status]", "Saved.")
    check(
        "the key has the new value", send(address, "GET", "/v1/kv/shop/color?raw") == b"blue-green"
    )


def play_back_runs(browser, recording):
    browser.click("a", "Scenarios and recordings")
    browser.type("leader-loss", "#runs select", "leader-loss")
    browser.click("#runs button", "Play")
    check_playback(browser, "fake-consul scenario run leader-loss")
    browser.type("careless", "#runs select", "careless-deployment")
    browser.click("#runs button", "Play")
    browser.find("#runs .instances button.called", "web-")

    # Chromium refuses a file that grows while it reads it.
    copy = shutil.copy(recording, recording.replace("run.", "copy."))
    browser.type(copy, "#runs input[type=file]")
    check_playback(browser, "fake-consul replay copy.simrec")


def check_playback(browser, command):
    browser.find("#runs code", command)
    browser.find("#runs [aria-label=Timeline]", "crash")
    # The diagram shows the time of the playback.
    read_diagram = "return document.querySelector('#runs [aria-label=Timeline]').textContent"
    before = browser.run(read_diagram)
    browser.wait("the playback to advance", lambda: browser.run(read_diagram) != before)


def read_hostile_names(browser, cluster):
    address = cluster.agents["s1"]
    for text in HOSTILE:
        path = urllib.parse.quote(text, safe="")
        send(address, "PUT", "/v1/kv/" + path, text.encode(), program=text)
        send(address, "PUT", "/v1/agent/service/register", {"Name": text, "Tags": HOSTILE})
        send(address, "PUT", "/v1/catalog/register", {"Node": text, "Address": text})
        send(address, "PUT", "/v1/session/create", {"Name": text})

    send(
        cluster.sim_addr,
        "POST",
        "/sim/v1/faults",
        {"kind": "gray", "selector": "s2", "error": HOSTILE[0]},
    )
    send(cluster.agents["s2"], "GET", "/v1/kv/shop/color", program=HOSTILE[1])
    browser.click("a", "Cluster")
    check_hostile_names(browser, "the cluster")
    cluster.sim("heal")
    browser.click("a", "Catalog")
    for view in ("Services", "Nodes", "Keys", "Sessions"):
        browser.click("#catalog nav a", view)
        check_hostile_names(browser, view)

    browser.click("#catalog nav a", "Services")
    browser.click("#catalog a", HOSTILE[0])
    browser.find("h2", "Services / " + HOSTILE[0])
    check_hostile_names(browser, "a service")


def check_hostile_names(browser, view):
    for text in HOSTILE[:2]:
        browser.find("main *", text)
    elements = browser.run("return document.querySelectorAll('img, body script').length")
    check("names in %s are only texts" % view, elements == 0, elements)
    text = browser.run("return document.body.textContent")
    check("names in %s are short" % view, "x" * 10 in text and "x" * 1000 not in text)
    check("names in %s reverse nothing" % view, "reversed" in text and "\u202e" not in text)
    widths = browser.run("return [document.documentElement.scrollWidth, innerWidth]")
    check("%s fits into the window" % view, widths[0] <= widths[1], widths)


def reject_other_origins(browser, cluster):
    """A page from another origin can send requests, but the simulation must reject them."""
    browser.open("http://%s/v1/status/leader" % cluster.agents["s1"])
    browser.run(
        """return fetch(arguments[0], { method: "POST", mode: "no-cors", body: arguments[1] }).then(() => 0)""",
        "http://%s/sim/v1/faults" % cluster.sim_addr,
        json.dumps({"kind": "crash", "selector": "leader"}),
    )
    check(
        "another page breaks nothing",
        active_faults(cluster) == [],
    )

    errors = browser.errors()
    check(
        "the simulation rejects it",
        any("/sim/v1/faults" in error and "403" in error for error in errors),
        errors,
    )


def switch_color_scheme(browser):
    read_colour = "return getComputedStyle(document.body).backgroundColor"
    colours = {}
    for scheme in ("light", "dark"):
        browser.prefer(scheme)
        colours[scheme] = browser.run(read_colour)
    check("there is a dark color scheme", colours["light"] != colours["dark"], colours)


def show_agent_ui(browser, cluster):
    browser.open("http://%s/ui/" % cluster.agents["s2"])
    browser.find("a", "consul")
    browser.open("http://%s/ui/dc1/kv/shop/color/edit" % cluster.agents["s2"])
    browser.wait(
        "the value",
        lambda: browser.run("return document.querySelector('textarea')?.value") == "blue-green",
    )


def show_secret(browser, cluster):
    management = "00000000-0000-4000-8000-00000000c0de"
    address = next(iter(cluster.agents.values()))
    browser.open("http://%s/ui/#tokens" % address)
    browser.find("th", "Accessor ID")
    check("the secret is hidden", management not in browser.run("return document.body.innerText"))
    browser.run(
        "[...document.querySelectorAll('tr')].find(row => /Initial/.test(row.textContent))"
        ".querySelector('button').click()"
    )
    browser.find("code", management)
    journal = json.loads(send(cluster.sim_addr, "GET", "/sim/v1/journal"))
    check("the journal lacks the web UI's reads", journal == [], journal)


def find_among_many(browser, cluster):
    """Client agents of a large cluster share a box, except unhealthy ones and search matches."""
    browser.open("http://%s/" % cluster.sim_addr)
    browser.find(".node", "70 clients")
    cluster.sim("crash", "c17")
    browser.find(".node.down", "c17")
    browser.type("c69", "input[type=search]")
    browser.click(".node", "c69")
    browser.click("button", "Open ports")
    browser.find(".controls code", "http://")

    address = browser.run(
        "return document.querySelector('.controls code').textContent"
    ).removeprefix("http://")
    check(
        "it responds at its new port",
        b'"NodeName": "c69"' in send(address, "GET", "/v1/agent/self"),
        address,
    )


def watch_upgrade(browser, cluster):
    """The clock is paused, so the upgrade's first server stays down."""
    browser.open("http://%s/" % cluster.sim_addr)
    browser.find(".node", "leader", "Consul 1.22.0")
    cluster.sim("upgrade", "servers", "-to", "2.0", "-down", "5m")
    cluster.sim("advance", "1m")
    browser.find(".controls li", "f1 upgrade servers (s1, s2, s3)")
    browser.find(".node.down", "Consul 2.0.0", "non-voter")
    browser.find(".status li", "is not a voter")
    browser.find(".status li", "Consul 2.0.0")
    browser.click(".controls li button", "Stop")
    browser.wait("the upgrade to stop", lambda: "No active faults" in cluster.sim("faults"))
    browser.find(".controls h2", "No active faults")


def undo_random_fault(browser, cluster):
    """A fault of a random schedule is listed, and can be undone without the schedule."""
    seed = str(2**64 - 1)
    browser.click("summary", "More faults")
    browser.type("random", "details select", "random faults")
    browser.type("rate-limit", "details input[placeholder^=defaults]")
    browser.type(seed, "details label[title*=seed] input")
    browser.type("10m", "details input[placeholder='30s']")
    browser.click("details button", "Inject")
    browser.find(".controls li", "f2 random_faults seed " + seed)
    while len(active_faults(cluster)) == 1:
        cluster.sim("advance", "1s")

    browser.click(".controls li button", "Undo f2.1 fail rate-limit")
    browser.wait("only the schedule to be listed", lambda: browser.run(READ_FAULT_IDS) == ["f2"])
    cluster.sim("heal")


def write_services(folder):
    """Writes seed data with 250 services, one of which has 250 instances, and returns its path."""
    services = [{"name": "app-%d" % number} for number in range(1, 250)]
    services += [{"name": "web", "id": "web-%d" % number} for number in range(1, 251)]
    services[-1]["check"] = {"ttl": "24h"}
    path = os.path.join(folder, "services.json")
    pathlib.Path(path).write_text(json.dumps({"services": services}))
    return path


def wait_for_rows(browser, selector, *texts):
    """Waits until the first elements have these texts."""
    browser.wait(
        "%s to begin with %s" % (selector, texts),
        lambda: tuple(browser.run(READ_TEXTS, selector)[: len(texts)]) == texts,
    )


def find_failing_service(browser, cluster):
    """The start page needs no ACL token, and shows a failing service without scrolling."""
    browser.open("http://%s/" % cluster.sim_addr)
    browser.find(".service-overview", "250 services", "498 of 499 passing, 1 critical")
    browser.find(".status li.bad", "web has failing instances")
    wait_for_rows(browser, ".tiles b", "web", "app-1", "app-2")
    bottom = browser.run("return document.querySelector('.tiles').getBoundingClientRect().bottom")
    check("the services are in the window", bottom <= browser.run("return innerHeight"), bottom)

    browser.type("app-249", ".service-overview input")
    wait_for_rows(browser, ".tiles b", "app-249")
    browser.open("http://%s/?again" % cluster.sim_addr)


def change_instances(browser, cluster):
    rows = ".service-overview tbody th"
    browser.click(".tiles button", "web: ")
    wait_for_rows(browser, rows, "✗ 1 critical instance", "web-250", "✓ 249 passing instances")

    browser.click(".health-buttons button", "Pass web-250 ")
    wait_for_rows(browser, rows, "✓ 250 passing instances")
    browser.find(".snippets code", "sim health web-250 passing")
    browser.type("Python", ".snippets select")
    browser.click(".health-buttons button", "Fail web-10 ")
    wait_for_rows(browser, rows, "✗ 1 critical instance", "web-10")
    browser.find(".snippets code", 'consul_cluster.set_health("web-10", "critical")')
    check("Consul agrees", "critical" in cluster.sim("health", "web-10"))

    browser.click(".health-buttons button", "Remove web-10 ")
    browser.click("dialog button", "Deregister")
    wait_for_rows(browser, rows, "✓ 249 passing instances")

    cluster.sim("health", "app-200", "warning")
    wait_for_rows(browser, ".tiles b", "app-200", "app-1")


def change_instance_in_catalog(browser, cluster):
    browser.open("http://%s/#catalog/services/web" % cluster.sim_addr)
    browser.click("#catalog .health-buttons button", "Warn web-3 ")
    wait_for_rows(browser, "#catalog tbody th", "! 1 warning instance", "web-3")
    browser.click("#catalog .health-buttons button", "Auto web-3 ")
    browser.wait("no warning", lambda: "warning" not in cluster.sim("health", "web-3"))
    browser.click("a", "Cluster")


def show_host_names(browser, cluster):
    browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=USE_HOST_NAMES)
    browser.open("http://%s/?hosts" % cluster.sim_addr)
    browser.click(".node", "ip-10-20-30-2.eu-west-1.compute.internal")
    browser.find("h2", "Inject a fault into ip-10-20-30-2.eu-west-1.compute.internal")
    browser.find("#cluster [role=option]", "web/ip-10-20-30-2")

    overflowing = browser.run(FIND_OVERFLOWING_LABELS)
    check("the names fit into the map's boxes", not overflowing, overflowing)
    widths = browser.run("return [document.documentElement.scrollWidth, innerWidth]")
    check("the names fit into the window", widths[0] <= widths[1], widths)


if not IS_INSTALLED:
    print("SKIPPED: Chromium or chromedriver is not installed")
    sys.exit()

with tempfile.TemporaryDirectory() as folder, Browser() as browser:
    recording = os.path.join(folder, "run.simrec")
    allow_all_names = "disable_http_unprintable_char_filter = true"
    flags = [
        "-dev",
        "-sim-clients",
        "1",
        "-sim-instances",
        "web=3",
        "-hcl",
        allow_all_names,
        "-sim-record",
        recording,
    ]
    with Cluster(sys.argv[1], *flags) as cluster:
        browser.open("http://%s/" % cluster.sim_addr)
        inject_and_heal(browser, cluster)
        copy_command(browser, cluster)
        kill_instance(browser, cluster)
        check_failed_calls_come_first(browser)
        select_past_time(browser)
        change_instance_in_catalog(browser, cluster)
        use_fault_form(browser, cluster)
        undo_one_at_a_time(browser, cluster)
        edit_key(browser, cluster)
        play_back_runs(browser, recording)
        read_hostile_names(browser, cluster)
        switch_color_scheme(browser)
        check_console(browser)
        reject_other_origins(browser, cluster)
        show_agent_ui(browser, cluster)
        check_console(browser)
        with Cluster(sys.argv[1], "-dev", "-sim-clients", "70") as large:
            find_among_many(browser, large)
            check_console(browser)
            browser.open("about:blank")

    flags = ["-sim-clients", "8", "-sim-instances", "web=3", "-sim-consul-version", "1.22"]
    with Cluster(sys.argv[1], "-dev", "-sim-paused", *flags) as paused:
        watch_upgrade(browser, paused)
        undo_random_fault(browser, paused)
        show_host_names(browser, paused)
        check_console(browser)
        browser.open("about:blank")

    default_token = 'acl { tokens { default = "00000000-0000-4000-8000-00000000c0de" } }'
    with Cluster(sys.argv[1], "-dev", "-sim-acl", "deny", "-hcl", default_token) as guarded:
        show_secret(browser, guarded)
        check_console(browser)
        browser.open("about:blank")

    flags = ["-sim-acl", "deny", "-sim-seed-data", write_services(folder)]
    with Cluster(sys.argv[1], "-dev", *flags) as seeded:
        find_failing_service(browser, seeded)
        change_instances(browser, seeded)
        check_console(browser)
        browser.open("about:blank")

print("web UI: passed")
