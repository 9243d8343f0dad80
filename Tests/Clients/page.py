# SPDX-License-Identifier: MIT
"""The web page of a simulation, used in a real browser like a person would.

usage: page.py BINARY

Breaks and repairs servers and service instances on the page, edits a key, plays a scenario and a recording, and reads hostile names.
Ends with status 1 if the page does not show what happens, or if the browser reports an error. Without Chromium and
chromedriver, it checks nothing and says so.
"""

import json
import os
import shutil
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request

from browser import IS_HERE, Browser
from simulated_cluster import Cluster

HOSTILE = [
    "<script src=x>",
    "<img src=x onerror=alert(1)>",
    "x" * 10000,
    "\u202ereversed \u05e9\u05dc\u05d5\u05dd",
]


def check(what, holds, *facts):
    if not holds:
        sys.exit("page: %s does not hold %s" % (what, facts))


def ask(address, method, target, body=None, program="page.py"):
    """The body of an answer; nothing if it is an error."""
    data = json.dumps(body).encode() if isinstance(body, dict) else body
    # HTTP sends UTF-8 in headers as it is, but Python wants it as Latin-1.
    headers = {"User-Agent": program.encode().decode("latin-1")}
    request = urllib.request.Request(
        "http://%s%s" % (address, target), data, headers, method=method
    )
    try:
        with urllib.request.urlopen(request, timeout=10) as answer:
            return answer.read()
    except urllib.error.HTTPError:
        return b""


def check_console(browser):
    errors = browser.errors()
    check("the browser's console is empty", not errors, errors)


def break_and_repair(browser, cluster):
    agents = json.loads(ask(cluster.sim_addr, "GET", "/sim/v1/cluster"))["agents"]
    leader = next(agent["name"] for agent in agents if agent["leader"])
    others = [name for name in cluster.agents if name != leader]
    browser.find("li", leader + " leads dc1")
    browser.click("[role=button]", leader, "leader")
    browser.click("button", "Crash")
    browser.find("li", leader + " is down")
    browser.wait(
        "a new leader",
        lambda: any(
            name + " leads dc1" in browser.run("return document.body.innerText") for name in others
        ),
    )
    browser.click("[role=button]", others[0])
    browser.click("button", "Slow down")
    browser.click("button", "Repair everything")
    browser.find("[role=button]", leader, "follower")
    check("no fault is left", json.loads(ask(cluster.sim_addr, "GET", "/sim/v1/faults")) == [])


def copy_command(browser, cluster):
    """The page offers the command for the last click, which must name the address, and break only between words."""
    browser.find("#cluster [aria-label^='Link from c1 to s']")
    browser.click("#cluster .node", "c1")
    browser.click("button", "Cut off")
    command = "fake-consul sim partition c1 -sim-addr=" + cluster.sim_addr
    browser.find(".copies code", command)
    heights = browser.run(
        "return [...document.querySelectorAll('.copies code span')].map(word => word.offsetHeight)"
    )
    check("no word of the command is broken", len(set(heights)) == 1, heights)
    cluster.sim("heal")


def kill_instance(browser, cluster):
    """Crashes a service instance that is still called."""
    instances = json.loads(ask(cluster.sim_addr, "GET", "/sim/v1/instances"))
    address = next(instance["address"] for instance in instances if instance["name"] == "web-2")
    browser.click(".instances button", "web-2", "no calls")
    check("the instance answers", b"web-2" in ask(address, "GET", "/"))
    browser.find(".instances button", "web-2", "/s")
    browser.click("button", "Crash")
    browser.find(".instances button.down", "web-2")
    for _ in range(3):
        try:
            ask(address, "GET", "/")
            check("a dead instance refuses calls", False)
        except urllib.error.URLError:
            pass
    browser.find(".instances button.called", "web-2", "3 calls")
    browser.find("li", "web-2 is down, but still called")
    browser.click("button", "Start")
    browser.find(".instances button.running", "web-2")
    browser.click("button", "Scale web to 4")
    browser.find(".instances button.running", "web-4")


def look_back(browser):
    """Clicks the timeline. The cluster of that time must stay above the requests in the window."""
    browser.run("scrollTo(0, document.body.scrollHeight)")
    browser.click("#cluster [aria-label=Timeline]")
    browser.find("h2", "At ")
    browser.find("h2", "requests around")
    read_edges = "const { top, bottom } = document.querySelector('.map').getBoundingClientRect(); return [top, bottom]"
    top, foot = browser.run(read_edges)
    check(
        "the cluster is in the window",
        top >= 0 and foot <= browser.run("return innerHeight * .6"),
        top,
        foot,
    )
    browser.click("button", "Back to now")


def break_something_else(browser, cluster):
    """Fills in the forms of a fault and of a wire rule."""
    browser.click("summary", "Break something else")
    browser.type("lose", "details select", "lose")
    browser.type("followers", "details input[list=selectors]")
    browser.type("1/2", "details input[placeholder='0.1']")
    browser.click("details button", "Break it")
    (fault,) = browser.wait(
        "the fault", lambda: json.loads(ask(cluster.sim_addr, "GET", "/sim/v1/faults"))
    )
    values = [fault.get(name) for name in ("kind", "selector", "ratio")]
    check("the fault is as in the form", values == ["lose", "followers", "1/2"], fault)
    browser.type("wire", "details select", "wire rule")
    browser.type("delay", "details .fields select", "Delay: fixed")
    browser.type("50ms", "details input[placeholder='200ms']")
    browser.click("details button", "Break it")
    (rule,) = browser.wait(
        "the rule", lambda: json.loads(ask(cluster.sim_addr, "GET", "/sim/v1/wire"))
    )
    check("the rule is as in the form", rule["actions"] == [{"delay": {"fixed": "50ms"}}], rule)
    cluster.sim("heal")


def edit_key(browser, cluster):
    address = cluster.agents["s1"]
    browser.wait(
        "an agent that writes again", lambda: ask(address, "PUT", "/v1/kv/shop/color", b"blue")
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
        "the key has the new value", ask(address, "GET", "/v1/kv/shop/color?raw") == b"blue-green"
    )


def play_films(browser, recording):
    browser.click("a", "Scenarios and recordings")
    browser.type("leader-loss", "#runs select", "leader-loss")
    browser.click("#runs button", "Play")
    check_film(browser, "fake-consul scenario run leader-loss")
    browser.type("careless", "#runs select", "careless-deployment")
    browser.click("#runs button", "Play")
    browser.find("#runs .instances button.called", "web-")
    # Chromium refuses a file that grows while it reads it.
    copy = shutil.copy(recording, recording.replace("run.", "copy."))
    browser.type(copy, "#runs input[type=file]")
    check_film(browser, "fake-consul replay copy.simrec")


def check_film(browser, command):
    browser.find("#runs code", command)
    browser.find("#runs [aria-label=Timeline]", "crash")
    # The picture shows the time of the film.
    read_picture = "return document.querySelector('#runs [aria-label=Timeline]').textContent"
    before = browser.run(read_picture)
    browser.wait("the film to go on", lambda: browser.run(read_picture) != before)


def read_hostile_names(browser, cluster):
    address = cluster.agents["s1"]
    for text in HOSTILE:
        path = urllib.parse.quote(text, safe="")
        ask(address, "PUT", "/v1/kv/" + path, text.encode(), program=text)
        ask(address, "PUT", "/v1/agent/service/register", {"Name": text, "Tags": HOSTILE})
        ask(address, "PUT", "/v1/catalog/register", {"Node": text, "Address": text})
        ask(address, "PUT", "/v1/session/create", {"Name": text})
    ask(
        cluster.sim_addr,
        "POST",
        "/sim/v1/faults",
        {"kind": "gray", "selector": "s2", "error": HOSTILE[0]},
    )
    ask(cluster.agents["s2"], "GET", "/v1/kv/shop/color", program=HOSTILE[1])
    browser.click("a", "Cluster")
    check_hostile_names(browser, "the cluster")
    cluster.sim("heal")
    browser.click("a", "Catalog")
    for place in ("Services", "Nodes", "Keys", "Sessions"):
        browser.click("#catalog nav a", place)
        check_hostile_names(browser, place)
    browser.click("#catalog nav a", "Services")
    browser.click("#catalog a", HOSTILE[0])
    browser.find("h2", "Services / " + HOSTILE[0])
    check_hostile_names(browser, "a service")


def check_hostile_names(browser, place):
    for text in HOSTILE[:2]:
        browser.find("main *", text)
    elements = browser.run("return document.querySelectorAll('img, body script').length")
    check("names in %s are only texts" % place, elements == 0, elements)
    text = browser.run("return document.body.textContent")
    check("names in %s are short" % place, "x" * 10 in text and "x" * 1000 not in text)
    check("names in %s reverse nothing" % place, "reversed" in text and "\u202e" not in text)
    widths = browser.run("return [document.documentElement.scrollWidth, innerWidth]")
    check("%s fits into the window" % place, widths[0] <= widths[1], widths)


def refuse_other_pages(browser, cluster):
    """A page of another port can send requests, but the simulation must not obey."""
    browser.open("http://%s/v1/status/leader" % cluster.agents["s1"])
    browser.run(
        """return fetch(arguments[0], { method: "POST", mode: "no-cors", body: arguments[1] }).then(() => 0)""",
        "http://%s/sim/v1/faults" % cluster.sim_addr,
        json.dumps({"kind": "crash", "selector": "leader"}),
    )
    check(
        "another page breaks nothing",
        json.loads(ask(cluster.sim_addr, "GET", "/sim/v1/faults")) == [],
    )
    errors = browser.errors()
    check(
        "the simulation refuses it",
        any("/sim/v1/faults" in error and "403" in error for error in errors),
        errors,
    )


def turn_dark(browser):
    read_colour = "return getComputedStyle(document.body).backgroundColor"
    colours = {}
    for scheme in ("light", "dark"):
        browser.prefer(scheme)
        colours[scheme] = browser.run(read_colour)
    check("the page has dark colours, too", colours["light"] != colours["dark"], colours)


def show_agent_ui(browser, cluster):
    browser.open("http://%s/ui/" % cluster.agents["s2"])
    browser.find("a", "consul")
    browser.open("http://%s/ui/dc1/kv/shop/color/edit" % cluster.agents["s2"])
    browser.wait(
        "the value",
        lambda: browser.run("return document.querySelector('textarea')?.value") == "blue-green",
    )


def find_among_many(browser, cluster):
    """The client agents of a large cluster share a box, except for those in trouble and those that are searched for."""
    browser.open("http://%s/" % cluster.sim_addr)
    browser.find(".node", "70 clients")
    cluster.sim("crash", "c17")
    browser.find(".node.down", "c17")
    browser.type("c69", "input[type=search]")
    browser.click(".node", "c69")
    browser.click("button", "Open its ports")
    browser.find(".controls code", "http://")
    address = browser.run(
        "return document.querySelector('.controls code').textContent"
    ).removeprefix("http://")
    check(
        "it answers at its new port",
        b'"NodeName": "c69"' in ask(address, "GET", "/v1/agent/self"),
        address,
    )


if not IS_HERE:
    print("page: not checked, there is no Chromium or no chromedriver")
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
        break_and_repair(browser, cluster)
        copy_command(browser, cluster)
        kill_instance(browser, cluster)
        look_back(browser)
        break_something_else(browser, cluster)
        edit_key(browser, cluster)
        play_films(browser, recording)
        read_hostile_names(browser, cluster)
        turn_dark(browser)
        check_console(browser)
        refuse_other_pages(browser, cluster)
        show_agent_ui(browser, cluster)
        check_console(browser)
        with Cluster(sys.argv[1], "-dev", "-sim-clients", "70") as large:
            find_among_many(browser, large)
            check_console(browser)
            browser.open("about:blank")
print("page: it shows what happens, and obeys nobody else")
