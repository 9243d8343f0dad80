# SPDX-License-Identifier: MIT
"""Takes the screenshots in docs/images: two clusters after crashes, and a scenario playback.

usage: screenshots.py BINARY
"""

import collections
import concurrent.futures
import json
import os
import pathlib
import random
import struct
import sys
import urllib.error
import urllib.request
import zlib

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from browser import IS_INSTALLED, Browser
from simulated_cluster import Cluster

IMAGES = os.path.join(os.path.dirname(__file__), "../../../docs/images")
WIDTH = 1200

# Each program's request, its target, and the probability that it is sent in a tenth of a second.
REQUESTS = [
    ("orders/2.4", "PUT", "s2", "/v1/kv/orders/last", 0.9),
    ("web-shop/3.0", "GET", "s3", "/v1/health/service/api?stale", 0.7),
    *(("web-shop/3.0", "GET", "api-%d" % number, "/", 0.3) for number in range(1, 4)),
]

READ_PIXELS = """
const image = new Image();
image.src = `data:image/png;base64,${arguments[0]}`;
return image.decode().then(() => {
  const { width, height } = image, canvas = new OffscreenCanvas(width, height).getContext("2d");
  canvas.drawImage(image, 0, 0);
  return [...new Uint32Array(canvas.getImageData(0, 0, width, height).data.buffer)];
});
"""


def send(method, url, body, program="screenshots"):
    request = urllib.request.Request("http://" + url, body, {"User-Agent": program}, method=method)
    try:
        urllib.request.urlopen(request, timeout=20).close()
    except urllib.error.URLError:
        pass  # Crashed targets return errors or don't respond.


def generate_load(cluster, workers, seconds, load=REQUESTS):
    """Sends requests while advancing a paused clock, so that every run is the same."""
    with urllib.request.urlopen("http://%s/sim/v1/instances" % cluster.sim_addr) as response:
        addresses = {
            **cluster.agents,
            **{instance["name"]: instance["address"] for instance in json.load(response)},
        }

    requests = {}
    for _ in range(seconds * 10):
        for program, method, name, path, probability in load:
            is_waiting = name + path in requests and not requests[name + path].done()
            if random.random() < probability and not is_waiting:
                requests[name + path] = workers.submit(
                    send, method, addresses[name] + path, b"1", program
                )
        # Without a leader, writes wait for the clock.
        concurrent.futures.wait(requests.values(), timeout=0.05)
        send("POST", cluster.sim_addr + "/sim/v1/clock/advance", b'{"by":"100ms"}')


def are_similar(a, b):
    return sum((x - y) ** 2 for x, y in zip(a, b)) < 60


def write_png(path, pixels, width):
    """Writes a PNG file with similar colours merged, which makes it three times smaller."""
    palette = []
    indexes = {}
    for pixel, _ in collections.Counter(pixels).most_common():
        colour = struct.pack("<I", pixel)[:3]
        indexes[pixel] = next(
            (index for index, known in enumerate(palette) if are_similar(colour, known)),
            len(palette),
        )
        if indexes[pixel] == len(palette):
            palette.append(colour)

    rows = [
        b"\0" + bytes(indexes[pixel] for pixel in pixels[start : start + width])
        for start in range(0, len(pixels), width)
    ]
    chunks = {
        b"IHDR": struct.pack(">IIBBBBB", width, len(rows), 8, 3, 0, 0, 0),
        b"PLTE": b"".join(palette),
        b"IDAT": zlib.compress(b"".join(rows), 9),
        b"IEND": b"",
    }
    with open(path, "wb") as file:
        file.write(b"\x89PNG\r\n\x1a\n")
        for kind, data in chunks.items():
            file.write(
                struct.pack(">I", len(data))
                + kind
                + data
                + struct.pack(">I", zlib.crc32(kind + data))
            )


def save(browser, name, selector, edge):
    """Saves a screenshot down to this edge of an element."""
    measure = "return Math.ceil(document.querySelector(arguments[0]).getBoundingClientRect()[arguments[1]])"
    browser.resize(WIDTH, browser.run(measure, selector, edge))
    write_png(os.path.join(IMAGES, name), browser.run(READ_PIXELS, browser.screenshot()), WIDTH)


def take_cluster(browser, cluster):
    with concurrent.futures.ThreadPoolExecutor() as workers:
        generate_load(cluster, workers, 8)
        cluster.sim("crash", "api-2")
        generate_load(cluster, workers, 4)
        browser.open("http://%s/" % cluster.sim_addr)
        browser.click_with_mouse("button", "Whole run")
        browser.click_with_mouse("[role=button]", "s1", "leader")
        browser.click_with_mouse("button", "Crash")
        browser.click_with_mouse("h1")  # Moves the mouse away.
        generate_load(cluster, workers, 5)

    cluster.sim("clock", "resume")
    browser.find("button", "Pause")
    save(browser, "cluster.png", "body", "bottom")


def take_leader_crash(browser, cluster):
    """The README's picture has only one fault and one client."""
    writes = REQUESTS[:1]
    with concurrent.futures.ThreadPoolExecutor() as workers:
        generate_load(cluster, workers, 4, writes)
        cluster.sim("crash", "leader")
        generate_load(cluster, workers, 6, writes)

    browser.open("http://%s/" % cluster.sim_addr)
    browser.click_with_mouse("button", "Whole run")
    browser.click_with_mouse("h1")
    cluster.sim("clock", "resume")
    browser.find("button", "Pause")
    save(browser, "leader-crash.png", "body", "bottom")


def take_scenario(browser, cluster):
    browser.click_with_mouse("a", "Scenarios and recordings")
    browser.type("careless-deployment", "#runs select", "careless-deployment")
    browser.click_with_mouse("#runs button", "Play")
    browser.click_with_mouse("#runs button", "Pause")
    lane = "#runs [aria-label^='Client agents']"
    browser.click_with_mouse(lane)  # Jumps to the middle of the playback.
    browser.click_with_mouse("h1")
    save(browser, "scenario.png", lane, "top")


if not IS_INSTALLED:
    sys.exit("screenshots: Chromium or chromedriver is not installed")

random.seed(1)
os.makedirs(IMAGES, exist_ok=True)

flags = [
    "-dev",
    "-sim-seed",
    "1",
    "-sim-paused",
    "-http-port",
    "8500",
    "-sim-clients",
    "1",
    "-sim-instances",
    "api=3",
]
with Browser(WIDTH) as chromium, Cluster(sys.argv[1], *flags) as simulation:
    take_cluster(chromium, simulation)
    take_scenario(chromium, simulation)

random.seed(1)
flags = ["-dev", "-sim-seed", "1", "-sim-paused", "-sim-clients", "1"]
with Browser(WIDTH) as chromium, Cluster(sys.argv[1], *flags) as simulation:
    take_leader_crash(chromium, simulation)
