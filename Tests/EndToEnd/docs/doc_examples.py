#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks every code block in README.md and docs/, and fails for a block that it can't check.

usage: doc_examples.py BINARY [PAGE...]

A block's language selects its check in CHECKS. A comment on the line above the block changes that:

    <!-- from FILE -->        The block is an excerpt of this file, which CI compiles or runs.
    <!-- tested by FILE -->   This test reads the block from the page, and runs it.
    <!-- file NAME -->        The page's later commands find the block in a file with this name.
    <!-- continued -->        The block continues the page's previous block in the same language.
    <!-- run -->              The commands run, and must print the output that the block shows.
    <!-- run with FLAGS -->   The same, inside `fake-consul run FLAGS`.

It also checks our commands in inline code, and the tables of the scenario reference.
Needs haproxy, nginx, node, promtool and swiftc.
"""

import ast
import dataclasses
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import textwrap

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import tracing

ROOT = pathlib.Path(__file__).resolve().parents[3]
BINARY = pathlib.Path(sys.argv[1]).resolve()
# A Swift test generates this page from the help texts, so only their example commands need a check.
COMMAND_REFERENCE = "docs/reference/commands.md"
CLOSED_PORT = "127.0.0.1:1"

BLOCK = re.compile(
    r"^(?: *<!-- (?P<comment>[^\n]*) -->\n)? *(?P<fence>`{3,}|~{3,})(?P<language>[^`\n]*)\n"
    r"(?P<text>.*?)^ *(?P=fence)$",
    re.M | re.S,
)
PROMPT = re.compile(r"^ *\$ ((?:.*\\\n)*.*)", re.M)

# The reader's own files, which examples refer to.
READER_FILES = {
    "nginx.conf": "events {}\n",
    "alerts.yml": """groups:
  - name: consul
    rules:
      - alert: NodeDown
        expr: consul_health_node_status{status="critical"} == 1
        labels: { severity: page }
""",
}

# For the heading of a table's first column, the block that each example in that column is part of.
TABLE_PAGES = ["docs/reference/scenarios.md", "docs/reference/programs.md"]
TABLE_BLOCKS = {
    "Action": "step { EXAMPLE }",
    "Selector": 'step { crash = "EXAMPLE" }',
    "Signal": 'step { signal = "EXAMPLE"  to = "backend" }',
    "Condition": 'expect { that = "EXAMPLE" }',
    "Source": 'probe "NAME" { of = "backend"  EXAMPLE }',
    "Clients": 'load "NAME" { EXAMPLE }',
    "`misbehavior`": 'load "NAME" { watchers = 1  key = "a"  misbehavior = "EXAMPLE" }',
    "`discovery`": 'load "NAME" { callers = 1  service = "web"  discovery = "EXAMPLE" }',
}
TABLE_SCENARIO = """
duration = "1m"
instances "web" {}
receiver "pager" {}
prometheus { rules = ["alerts.yml"]  exporter = true }
program "backend" { command = "./backend" }
program "nginx" { command = "nginx" }
probe "users" { of = "backend"  get = "/" }
probe "leading" { of = "backend"  get = "/" }
probe "panics" { of = "backend"  output = "panic" }
load "orders" { writers = 1  keys = "orders/" }
load "shop" { watchers = 1  service = "web" }
load "jobs" { lockers = 2  lock = "jobs" }
load "fleet" { registrars = 1  service = "web" }
step "loss" { crash = "leader" }
expect { never = "alerts > 0" }
"""


class BadExample(Exception):
    pass


def require(condition, problem):
    if not condition:
        raise BadExample(problem)


def run(*command, text="", must_succeed=True, variables=None):
    """Runs a command with a text as its input, and returns its standard output and error."""
    result = subprocess.run(
        command,
        input=text,
        env=os.environ | (variables or {}),
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=600,
    )
    require(result.returncode == 0 or not must_succeed, result.stdout or f"{command} failed")
    return result.stdout


def write(name, text):
    """Writes a file to the working directory, which is a temporary folder for the page."""
    path = pathlib.Path(name).absolute()
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    return path


# Commands


@functools.cache
def help_of(*command):
    return run(BINARY, *command, "-help", must_succeed=False)


def check_names(words):
    """Checks a subcommand and the names of its flags. Returns the subcommand and its arguments."""
    command, arguments = [], list(words)
    while arguments and re.fullmatch(r"[a-z][a-z-]*", arguments[0]) and arguments[0] != "help":
        if not re.search(r"^Usage: .*<(sub)?command>", help_of(*command), re.M):
            break
        command.append(arguments.pop(0))
        name = " ".join(command)
        require(re.search(rf"Usage: \S+ {name}\s", help_of(*command)), f"unknown command: {name}")

    usage = help_of(*command) + (help_of("agent") if command == ["run"] else "")
    flags = re.findall(r"^  -([\w-]+)", usage, re.M) + ["h", "help"]
    for argument in arguments if command else []:
        if flag := re.match(r"--?([a-z][\w-]*)", argument):
            require(flag[1] in flags, f"{' '.join(command)} has no flag {argument}")
    return command, arguments


@functools.cache
def check_command(words):
    command, arguments = check_names(words)
    if command[:1] == ["sim"] and "-sim-addr" in help_of(*command):
        # These commands parse their arguments before they connect.
        output = run(BINARY, *words, "-sim-addr", CLOSED_PORT, must_succeed=False)
        require(CLOSED_PORT in output, f"{shlex.join(words)}: {output}")
    if command[:1] == ["scenario"] and arguments and re.fullmatch(r"\w+(-\w+)+", arguments[0]):
        run(BINARY, "scenario", "show", arguments[0])
    for flag, value in zip(arguments, arguments[1:]):
        if flag == "-hcl":
            check_configuration(value)


def our_commands(script):
    """Yields the arguments of each call of fake-consul, also after `--` and inside `sh -c`."""
    script = re.sub(r"(^|\s)# .*", "", script.replace("\\\n", " "))
    lexer = shlex.shlex(script, posix=True, punctuation_chars="();<>|&\n")
    lexer.whitespace, lexer.whitespace_split, lexer.commenters = " \t", True, ""
    words, previous = None, None
    for word in [*lexer, "\n"]:
        if re.fullmatch(r"--|[();<>|&\n]+", word):
            if words:
                yield tuple(words)
            words = None
        elif words is not None:
            words.append(word)
        elif word == "fake-consul":
            words = []
        elif previous == "-c":
            yield from our_commands(word)
        previous = word


def check_shell(text):
    run("bash", "-n", text=text)
    for words in our_commands(text):
        check_command(words)


def check_console(text):
    commands = PROMPT.findall(text)
    require(commands, "name the block's language, or `text` if it is only output")
    check_shell("\n".join(commands))


def run_session(text, cluster):
    """Runs commands. Numbers and IDs in their output may differ from those in the block."""

    def pattern(line):
        return re.sub(r"\b[0-9a-f]{8}\b|\d+(\.\d+)?", "0", " ".join(line.split()))

    wrapper = [BINARY, "run", "-sim-seed=1", *shlex.split(cluster), "--"] if cluster else []
    commands = PROMPT.findall(text)
    if not commands:
        run(*wrapper, "bash", "-ec", text)
        return

    output = run(*wrapper, "bash", "-c", "\n".join(commands), must_succeed=False)
    printed = [pattern(line) for line in output.splitlines()] + ["", "...", "…"]
    for line in PROMPT.sub("", text).splitlines():
        require(pattern(line) in printed, f"the output lacks the line\n{line}\nIt is:\n{output}")


def check_output(text):
    require(not re.search(r"^ *(\$|fake-consul [^:]*$)", text, re.M), "mark commands as sh")


def check_lockstep(text):
    requests = re.findall(r"^> (.*\n)", text, re.M)
    output = run(BINARY, "lockstep", "-servers=3", "-clients=2", text="".join(requests))
    for shown, actual in zip(re.findall(r"^< .*", text, re.M), output.splitlines(), strict=True):
        for field in re.findall(r'"\w+":', shown):
            require(field in actual, f"the response lacks {field} {actual}")


# Files


def check_configuration(text):
    run(BINARY, "run", "-config-file", write("example.hcl", text), "--", "true")


def check_hcl(text, may_fail=False):
    """Loads ACL rules, a configuration or a scenario. A self-contained scenario must also pass."""
    blocks = set(re.findall(r'^(\w+) +(?:"[^"]*" *)?\{', text, re.M))
    if blocks & {"given", "load", "step", "expect", "program", "receiver", "prometheus"}:
        can_run = not may_fail and not blocks & {"program", "prometheus"} and "args" not in text
        run(BINARY, "scenario", "run" if can_run else "validate", write("example.hcl", text))
    elif re.search(r"\bpolicy *=", text):
        create = [BINARY, "acl", "policy", "create", "-name=example", "-rules", text]
        as_operator = ["sh", "-c", 'CONSUL_HTTP_TOKEN=$CONSUL_SIM_MANAGEMENT_TOKEN exec "$@"', "sh"]
        run(BINARY, "run", "-sim-acl=deny", "--", *as_operator, *create)
    else:
        check_configuration(text)


def check_terraform(text):
    """Only checks the syntax, which our parser does before it looks at any field."""
    text = text.replace('" "', "_")  # Our blocks have only one label.
    output = run(BINARY, "scenario", "validate", write("example.hcl", text), must_succeed=False)
    require("unknown field" in output, output)


def check_json(text):
    while text := text.strip():
        text = text[json.JSONDecoder().raw_decode(text)[1] :]


def check_swift(text):
    source = f"_ = [{text}]" if text.endswith(",\n") else text
    run("swiftc", "-frontend", "-parse", write("main.swift", source))


def check_nginx(text):
    """Puts each directive into the context that it needs."""
    for name, value in {"TMPDIR": ".", "HOST": "127.0.0.1", "PORT": "8080"}.items():
        text = text.replace("${%s}" % name, value)
    defaults = {"pid": "pid nginx.pid;", "listen": "listen unix:nginx.sock;"}
    lines = text.replace("${CONSUL_DNS_ADDR}", CLOSED_PORT).splitlines()
    outer = defaults | {line.partition(" ")[0]: line for line in lines}
    inner = "\n".join(line for line in lines if not line.startswith(tuple(defaults)))
    kinds = ["client_body", "proxy", "fastcgi", "scgi", "uwsgi"]
    paths = "".join(f"{kind}_temp_path {kind};" for kind in kinds)
    frame = "%s events {} http { access_log off; %s server { %s location / { %s } } }"
    file = write("example.conf", frame % (outer["pid"], paths, outer["listen"], inner))
    run("nginx", "-t", "-e", "stderr", "-p", file.parent, "-c", file)


def check_haproxy(text):
    variables = {"CONSUL_DNS_ADDR": CLOSED_PORT, "PORT": "8080"}
    run("haproxy", "-c", "-f", write("example.cfg", text), variables=variables)


CHECKS = {
    "": check_console,
    "console": check_console,
    "haproxy": check_haproxy,
    "hcl": check_hcl,
    "js": lambda text: run("node", "--check", write("example.mjs", text)),
    "json": check_json,
    "lockstep": check_lockstep,
    "nginx": check_nginx,
    "python": ast.parse,
    "sh": check_shell,
    "swift": check_swift,
    "terraform": check_terraform,
    "text": check_output,
    "yaml": lambda text: run("promtool", "check", "rules", write("example.yml", text)),
}


# Pages


def without_indentation(text):
    return re.sub(r"^[ \t]+", "", text, flags=re.M)


@dataclasses.dataclass
class Page:
    name: str
    text: str
    # The latest block in each language.
    previous: dict = dataclasses.field(default_factory=dict)

    def check_block(self, block):
        language, text = block["language"], textwrap.dedent(block["text"])
        kind, _, argument = (block["comment"] or "").partition(" ")
        if kind == "continued":
            text = self.previous[language] + text
        self.previous[language] = text

        if self.name == COMMAND_REFERENCE:
            check_shell("\n".join(c for c in PROMPT.findall(text) if "fake-consul" in c))
        elif kind == "from":
            source = without_indentation((ROOT / argument).read_text())
            require(without_indentation(text) in source, f"the example is not in {argument}")
        elif kind == "tested":
            test = (ROOT / argument.removeprefix("by ")).read_text()
            require(os.path.basename(self.name) in test, "that test doesn't read this page")
        elif kind == "file" and language == "hcl":
            check_hcl(text, may_fail=True)
        else:
            require(kind in ("", "file", "continued", "run"), f"unknown comment: {kind}")
            require(language in CHECKS, "no test covers this block; add <!-- from FILE -->")
            CHECKS[language](text)

        if kind == "file":
            write(argument, text)
        elif kind == "run":
            if "program " in self.previous.get("hcl", "") and not tracing.is_permitted():
                print(f"SKIPPED: a scenario in {self.name}, because tracing is impossible here")
            else:
                run_session(text, argument.removeprefix("with "))

    def check_inline_command(self, span):
        for words in our_commands(span[1]):
            check_names(words)

    def check_table(self, table):
        if self.name not in TABLE_PAGES or table[1] not in TABLE_BLOCKS:
            return
        cells = "".join(row.split(" | ")[0] for row in table[2].splitlines())
        blocks = [
            TABLE_BLOCKS[table[1]].replace("NAME", f"row{number}").replace("EXAMPLE", example)
            for number, example in enumerate(re.findall(r"`(.*?)`", cells))
        ]
        check_hcl(TABLE_SCENARIO + "\n".join(blocks))

    def problems(self):
        parts = [
            (BLOCK, self.check_block),
            (r"`(fake-consul [^`\n]*)`", self.check_inline_command),
            (r"\n\| (\S+) \|.*\n\|---.*\n((?:\|.*\n)+)", self.check_table),
        ]
        if re.search("```|~~~", BLOCK.sub("", self.text)):
            yield f"{self.name}: a code block is not closed, or doesn't start its line"

        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            for name in ["Examples", "fixtures"]:
                os.symlink(ROOT / name, name)
            for name, text in READER_FILES.items():
                write(name, text)

            for pattern, check in parts:
                for match in re.finditer(pattern, self.text):
                    try:
                        check(match)
                    except (BadExample, OSError, SyntaxError, ValueError) as error:
                        line = self.text.count("\n", 0, match.start()) + 1
                        yield f"{self.name}:{line}: {str(error).strip()}"
            os.chdir(ROOT)


# Broken examples, each with a part of the message that it must get.
MISTAKES = [
    ("```go\nx := 1\n```", "no test covers"),
    ("```\nfake-consul members\n```", "name the block's language"),
    ("```text\nfake-consul members\n```", "mark commands"),
    ("```sh\ntrue", "not closed"),
    ("```sh\nif true\n```", "syntax error"),
    ("```sh\nfake-consul run -- sh -c 'fake-consul sim crush s1'\n```", "unknown command"),
    ("```sh\nfake-consul sim crash s1 -for 3x\n```", "must be a duration"),
    ("```console\n$ fake-consul scenario run no-such-name\n```", "unknown scenario"),
    ("Run `fake-consul exam -sedes 3`.", "has no flag"),
    ("<!-- run -->\n```console\n$ echo blue\ngreen\n```", "lacks the line"),
    ("<!-- from Package.swift -->\n```swift\nlet missing = 1\n```", "is not in"),
    ("<!-- tested by ruff.toml -->\n```js\n1\n```", "doesn't read"),
    ('```hcl\nstep { crash = "s9" }\n```', "s9"),
    ('```hcl\nexpect { always = "no leader" }\n```', "FAIL"),
    ("```hcl\nsimulation { sevrers = 3 }\n```", "sevrers"),
    ('```hcl\nkey "a" { policy = "reed" }\n```', "reed"),
    ('```json\n{"a": }\n```', "Expecting value"),
    ("```yaml\ngruops: []\n```", "gruops"),
    ("```python\ndef f(:\n```", "line 1"),
    ("```swift\nlet = (\n```", "error:"),
    ("```nginx\nresolvr a;\n```", "resolvr"),
    ("\n| Condition | Meaning |\n|---|---|\n| `erors = 0` | |\n", "unknown condition"),
]


def main():
    paths = [pathlib.Path(name).resolve() for name in sys.argv[2:]]
    paths = paths or [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]
    pages = [Page(str(path.relative_to(ROOT)), path.read_text()) for path in paths]

    with tempfile.TemporaryDirectory() as commands:
        os.symlink(BINARY, f"{commands}/fake-consul")
        os.environ.update(
            PATH=f"{commands}:{os.environ['PATH']}:/usr/sbin",
            FAKE_CONSUL_CACHE="off",
            PYTHONDONTWRITEBYTECODE="1",
        )
        problems = [problem for page in pages for problem in page.problems()]
        for text, message in MISTAKES:
            found = list(Page(TABLE_PAGES[0], text).problems())
            if not any(message in problem for problem in found):
                problems.append(f"the check misses the mistake in {text!r}; it reports {found}")

    if problems:
        sys.exit("\n".join(problems))
    languages = [block["language"] for page in pages for block in BLOCK.finditer(page.text)]
    print(
        f"doc examples: {len(languages)} blocks on {len(pages)} pages pass, of which "
        f"{languages.count('text')} are only output; {len(MISTAKES)} broken examples fail"
    )


main()
