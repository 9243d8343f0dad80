# SPDX-License-Identifier: MIT
"""The report page of a scenario tells in a real browser what happened.

usage: report_page.py BINARY

Opens the page of a run that holds, and of one with hostile texts that does not. Ends with status 1 if a page does not
say so, or if the browser reports an error. Without Chromium, it checks nothing and says so.
"""

import html
import os
import re
import shutil
import subprocess
import sys
import tempfile

HOSTILE = "</script><script>document.title = 'taken over'</script><img src=x onerror=alert(1)>"
BROKEN = (
    """
summary = "%s"
servers = 3
load "orders" {
  writers = 5
  keys = "orders/"
}
step {
  at = "5s"
  crash = "all"
  for = "10s"
}
expect { always = "leader elected" }
"""
    % HOSTILE
)


def check(what, holds, *facts):
    if not holds:
        sys.exit("report page: %s does not hold %s" % (what, facts))


def open_page(browser, folder, scenario, status):
    """The page's title, and its texts by their ids, as the browser shows them."""
    page = os.path.join(folder, "page.html")
    run = subprocess.run(
        [sys.argv[1], "scenario", "run", scenario, "-report", page], capture_output=True, text=True
    )
    check(
        "%s ends with status %d" % (scenario, status),
        run.returncode == status,
        run.stdout,
        run.stderr,
    )
    # Root has no sandbox.
    shown = subprocess.run(
        [
            browser,
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--user-data-dir=" + os.path.join(folder, "profile"),
            "--enable-logging=stderr",
            "--dump-dom",
            "file://" + page,
        ],
        capture_output=True,
        text=True,
        timeout=60,
    )
    errors = [line for line in shown.stderr.splitlines() if "CONSOLE" in line]
    check("the browser's console is empty", not errors, errors)
    texts = re.findall(
        r'<(?:h1|p|ul|figure)[^>]* id="(\w+)"[^>]*>(.*?)</(?:h1|p|ul|figure)>',
        shown.stdout,
        re.DOTALL,
    )
    title = re.search("<title>(.*?)</title>", shown.stdout).group(1)
    return title, {name: html.unescape(re.sub("<[^>]*>", " ", text)) for name, text in texts}


chromium = (
    shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
)
if not chromium:
    print("report page: not checked, there is no Chromium")
    sys.exit()
with tempfile.TemporaryDirectory() as directory:
    title, texts = open_page(chromium, directory, "leader-loss", 0)
    check("the title has the result", title == "leader-loss: passed", title)
    check("the verdict is first", texts["verdict"].startswith("✓ Held"), texts["verdict"])
    for words in ("crash leader", "no leader for", "candidate", "all faults healed", "orders"):
        check("the picture shows '%s'" % words, words in texts["picture"], texts["picture"])
    _, texts = open_page(chromium, directory, "careless-deployment", 0)
    for words in ("Service instances", "web-1", "down", "Calls"):
        check("the picture shows '%s'" % words, words in texts["picture"], texts["picture"])
    path = os.path.join(directory, "broken.hcl")
    with open(path, "w") as file:
        file.write(BROKEN)
    title, texts = open_page(chromium, directory, path, 2)
    check("the title is ours", title.endswith("broken.hcl: failed"), title)
    verdict = texts["verdict"]
    check(
        "the verdict says when and what",
        verdict.startswith("✗ Broken at 5s: always leader elected"),
        verdict,
    )
    check("hostile texts are only texts", texts["about"] == HOSTILE, texts["about"])
print("report page: it says what happened")
