# SPDX-License-Identifier: MIT
"""Drives a real Chromium without a window, through chromedriver and the WebDriver protocol."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

CHROMIUM = (
    shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
)
IS_HERE = bool(CHROMIUM and shutil.which("chromedriver"))

KEYS = {"Control": "\ue009", "Enter": "\ue007"}

# The name that a WebDriver answer has for a reference to an element.
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"

# Finds the first visible element whose text, or else its label, contains all the given words.
FIND = """
const [selector, ...words] = arguments;
const textOf = element => `${element.textContent} ${element.ariaLabel ?? ""}`;
return [...document.querySelectorAll(selector)].find(element =>
  element.checkVisibility() && words.every(word => textOf(element).includes(word)));
"""


class Refusal(SystemExit):
    """An error from chromedriver, which ends the test if nobody catches it."""


def start_driver(folder):
    """Returns the process of chromedriver, and its port. All its files are in the folder."""
    # Sometimes it chooses a port that is free for IPv6 only, and ends.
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
    """A browser with an empty profile. Use it in a `with` statement, so that it ends in any case."""

    def __init__(self, width=1200, height=900, scheme="light"):
        self.folder, self.session = tempfile.mkdtemp(), None
        self.driver, port = start_driver(self.folder)
        try:
            self.start_session("http://127.0.0.1:%s/session" % port)
            self.resize(width, height)
            self.prefer(scheme)
        except BaseException:
            self.stop()
            raise

    def start_session(self, url):
        # Root has no sandbox. With a pipe, Chromium ends when chromedriver does.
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
            "timeouts": {"script": 10000, "pageLoad": 10000},
        }
        answer = self.send("POST", url, {"capabilities": {"alwaysMatch": wanted}})
        self.session = "%s/%s" % (url, answer["sessionId"])

    def stop(self):
        if self.session:
            try:
                self.send("DELETE", self.session)
            except (OSError, Refusal):
                pass  # Chromium ends with its driver.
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
            with urllib.request.urlopen(request, timeout=30) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise Refusal("browser: " + json.load(error)["value"]["message"]) from None

    def ask(self, path, body=None):
        return self.send("GET" if body is None else "POST", self.session + path, body)

    def tell_chromium(self, command, **parameters):
        return self.ask("/goog/cdp/execute", {"cmd": command, "params": parameters})

    # What the user sees

    def resize(self, width, height):
        self.tell_chromium(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=False,
        )

    def prefer(self, scheme):
        """Chooses the colours: light or dark."""
        self.tell_chromium(
            "Emulation.setEmulatedMedia",
            features=[{"name": "prefers-color-scheme", "value": scheme}],
        )

    def open(self, url):
        self.ask("/url", {"url": url})

    def screenshot(self):
        """The window as a PNG file in base64."""
        return self.ask("/screenshot")

    def errors(self):
        """The errors in the console since the last call."""
        return [
            entry["message"]
            for entry in self.ask("/se/log", {"type": "browser"})
            if entry["level"] == "SEVERE"
        ]

    def run(self, script, *arguments):
        """Runs JavaScript in the page. A promise is awaited."""
        return self.ask("/execute/sync", {"script": script, "args": arguments})

    def wait(self, what, condition, seconds=15):
        """Waits until the condition returns something true, and returns that."""
        until = time.monotonic() + seconds
        while not (result := condition()):
            if time.monotonic() > until:
                raise SystemExit(
                    "browser: waited %d seconds for %s. The page says:\n%s"
                    % (seconds, what, self.run("return document.body.innerText.slice(0, 2000)"))
                )
            time.sleep(0.05)
        return result

    def find(self, selector, *words):
        """Waits for a visible element with these words, and returns it."""
        what = " ".join([selector, *map(repr, words)])
        return self.wait(what, lambda: self.run(FIND, selector, *words))[ELEMENT]

    # What the user does

    def act(self, action, body, selector, words):
        # The page may replace the element in this moment, so a second attempt can succeed.
        for attempt in range(3):
            try:
                return self.ask("/element/%s/%s" % (self.find(selector, *words), action), body)
            except Refusal:
                if attempt == 2:
                    raise

    def click(self, selector, *words):
        self.act("click", {}, selector, words)

    def type(self, text, selector, *words):
        """Types into a field, or chooses the option that begins so. For a file, the text is its path."""
        self.act("value", {"text": text}, selector, words)

    def press(self, *keys):
        """Presses keys together, such as Control and Enter."""
        down = [{"type": "keyDown", "value": KEYS.get(key, key)} for key in keys]
        up = [{"type": "keyUp", "value": KEYS.get(key, key)} for key in reversed(keys)]
        self.ask("/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": down + up}]})
