# SPDX-License-Identifier: MIT
"""Drives a headless Chromium through chromedriver and the WebDriver protocol."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from simulated_cluster import PROCESS_TIMEOUT

CHROMIUM = (
    shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
)
IS_INSTALLED = bool(CHROMIUM and shutil.which("chromedriver"))

KEYS = {"Control": "\ue009", "Enter": "\ue007"}

# The key of an element reference in a WebDriver response.
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"

# Finds the first visible element whose text, or else its label, contains all the given words.
FIND = """
const [selector, ...words] = arguments;
const textOf = element => `${element.textContent} ${element.ariaLabel ?? ""}`;
return [...document.querySelectorAll(selector)].find(element =>
  element.checkVisibility() && words.every(word => textOf(element).includes(word)));
"""

# Clicks such an element, unless it is covered or disabled. The page can't change during a script.
CLICK = """
const element = (function () { %s })(...arguments);
if (!element || element.disabled) return false;

for (const block of ["nearest", "center"]) {
  element.scrollIntoView({ block, inline: "nearest", behavior: "instant" });
  const { x, y, width, height } = element.getClientRects()[0];
  const hit = document.elementFromPoint(x + width / 2, y + height / 2);
  if (element.contains(hit)) {
    element.focus({ preventScroll: true });
    hit.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true }));
    return true;
  }
}
return false;
"""

# Returns the visible errors and the values of the visible fields, which the page's text lacks.
READ_FORMS = """
const visible = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility());
return [
  "errors: " + visible("[role=alert]").map(error => error.textContent),
  "fields: " + visible("input, select").map(field => (field.selectedOptions?.[0] ?? field).label ?? field.value),
];
"""


class WebDriverError(SystemExit):
    """An error from chromedriver. If uncaught, it ends the test."""


def start_driver(folder):
    """Starts chromedriver with its files in the folder, and returns its process and port."""
    # Sometimes it chooses a port that is free for IPv6 only, and exits.
    for _ in range(10):
        driver = subprocess.Popen(
            ["chromedriver", "--port=0"],
            env={**os.environ, "TMPDIR": folder},
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )
        for line in driver.stdout:
            if found := re.search(r"started successfully on port (\d+)", line):
                return driver, found.group(1)

        driver.wait()

    raise SystemExit("browser: chromedriver does not start")


class Browser:
    """A browser with an empty profile. Use it in a `with` statement, so that it always exits."""

    def __init__(self, width=1200, height=900, scheme="light"):
        self.folder = tempfile.mkdtemp()
        self.session = None
        self.driver, port = start_driver(self.folder)
        try:
            self.start_session("http://127.0.0.1:%s/session" % port)
            self.resize(width, height)
            self.prefer(scheme)
        except BaseException:
            self.stop()
            raise

    def start_session(self, url):
        # The sandbox doesn't work as root. With a pipe, Chromium exits when chromedriver does.
        arguments = [
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--hide-scrollbars",
            "--remote-debugging-pipe",
        ]
        options = {"binary": CHROMIUM, "args": arguments}
        wanted = {
            "browserName": "chrome",
            "goog:chromeOptions": options,
            "goog:loggingPrefs": {"browser": "ALL"},
            "timeouts": {"script": 120_000, "pageLoad": 120_000},
        }
        response = self.send("POST", url, {"capabilities": {"alwaysMatch": wanted}})
        self.session = "%s/%s" % (url, response["sessionId"])

    def stop(self):
        if self.session:
            try:
                self.send("DELETE", self.session)
            except (OSError, WebDriverError):
                pass  # Chromium exits with its driver.
        self.driver.kill()
        self.driver.wait()
        self.driver.stdout.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def send(self, method, url, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(
            url, data, {"Content-Type": "application/json"}, method=method
        )
        try:
            with urllib.request.urlopen(request, timeout=PROCESS_TIMEOUT) as response:
                return json.load(response)["value"]
        except urllib.error.HTTPError as error:
            raise WebDriverError("browser: " + json.load(error)["value"]["message"]) from None

    def command(self, path, body=None):
        return self.send("GET" if body is None else "POST", self.session + path, body)

    def devtools(self, name, **parameters):
        return self.command("/goog/cdp/execute", {"cmd": name, "params": parameters})

    # What the user sees

    def resize(self, width, height):
        self.devtools(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=False,
        )

    def prefer(self, scheme):
        """Sets the preferred color scheme: light or dark."""
        self.devtools(
            "Emulation.setEmulatedMedia",
            features=[{"name": "prefers-color-scheme", "value": scheme}],
        )

    def open(self, url):
        self.command("/url", {"url": url})

    def screenshot(self):
        """Returns the window as a base64-encoded PNG."""
        return self.command("/screenshot")

    def errors(self):
        """Returns the console errors since the last call."""
        return [
            entry["message"]
            for entry in self.command("/se/log", {"type": "browser"})
            if entry["level"] == "SEVERE"
        ]

    def run(self, script, *arguments):
        """Runs JavaScript in the page. A promise is awaited."""
        return self.command("/execute/sync", {"script": script, "args": arguments})

    def wait(self, what, condition, seconds=120):
        """Waits until the condition returns a truthy value, and returns it."""
        until = time.monotonic() + seconds
        while not (result := condition()):
            if time.monotonic() > until:
                # The reason comes last, because CI's summary shows the end of a log.
                page = self.run("return document.body.innerText.slice(0, 2000)")
                reason = "browser: waited %d seconds for %s in this page" % (seconds, what)
                raise SystemExit("\n".join([page, *self.run(READ_FORMS), reason]))
            time.sleep(0.05)

        return result

    def find(self, selector, *words):
        """Waits for a visible element with these words, and returns it."""
        what = " ".join([selector, *map(repr, words)])
        return self.wait(what, lambda: self.run(FIND, selector, *words))[ELEMENT]

    # What the user does

    def act(self, action, body, selector, words):
        # The element may be replaced at this very moment, so retry.
        for attempt in range(3):
            try:
                return self.command("/element/%s/%s" % (self.find(selector, *words), action), body)
            except WebDriverError:
                if attempt == 2:
                    raise

    def click(self, selector, *words):
        """Waits until an element can be clicked, and clicks it."""
        what = "a click on " + " ".join([selector, *map(repr, words)])
        self.wait(what, lambda: self.run(CLICK % FIND, selector, *words))

    def click_with_mouse(self, selector, *words):
        """Also moves the pointer. That takes time, so it misses if an update moves the element."""
        self.act("click", {}, selector, words)

    def type(self, text, selector, *words):
        """Types into a field, selects the option with this prefix, or uploads the file at this
        path.
        """
        self.act("value", {"text": text}, selector, words)

    def press(self, *keys):
        """Presses keys together, such as Control and Enter."""
        down = [{"type": "keyDown", "value": KEYS.get(key, key)} for key in keys]
        up = [{"type": "keyUp", "value": KEYS.get(key, key)} for key in reversed(keys)]
        self.command(
            "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": down + up}]}
        )
