#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs the jobs of docs/guides/ci.md in sample projects, as GitHub's runner would.

usage: ci_jobs.py BINARY JOB...

The jobs are python, go and swift. Each job runs twice, in a new checkout. The first run has an
empty cache and a failing test. The second run must pass, and must not build fake-consul again.

The Swift job really compiles the library, which takes minutes. The other jobs run
bin/build-release with a stand-in for the compiler, whose result is BINARY. Needs PyYAML and Go.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[3]
BINARY = pathlib.Path(sys.argv[1]).resolve()


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", (ROOT / page).read_text(), re.M | re.S)


ADD_SUBMODULE, EDIT_GO_MOD = blocks("docs/guides/ci.md", "sh")
ACTION, *WORKFLOWS = map(yaml.safe_load, blocks("docs/guides/ci.md", "yaml"))
JOBS = {name: job for workflow in WORKFLOWS for name, job in workflow["jobs"].items()}

GO_TEST = """package sample

import (
	"testing"

	"fakeconsul"
)

func TestColor(t *testing.T) {
	cluster := fakeconsul.Start(t, fakeconsul.Config{})
	cluster.Put("color", "blue")
	pair, _ := cluster.Committed().Pair("color")
	if want := "blue"; string(pair.Value) != want {
		t.Fatalf("got %s, want %s", pair.Value, want)
	}
}
"""
SWIFT_PACKAGE = blocks("docs/tutorials/swift.md", "swift")[0]

# For each job, the commands that set up its project, and its files. The last file is the test.
PROJECTS = {
    "python": (
        "",
        {
            "requirements.txt": "pytest\npy-consul\n",
            "test_color.py": blocks("README.md", "python")[0],
        },
    ),
    "go": ("go mod init sample\n" + EDIT_GO_MOD, {"color_test.go": GO_TEST}),
    "swift": (
        "",
        {
            "Package.swift": SWIFT_PACKAGE.replace("../fake-consul", ".tools/fake-consul"),
            "Sources/Settings/Settings.swift": "",
            "Tests/SettingsTests/ColorTests.swift": blocks("README.md", "swift")[0],
        },
    ),
}

# Runs the container's command on this machine, where `swift` is the next script.
DOCKER = """#!/bin/sh
set -eu
[ "$1 $2 $3 $4 $5 $6" = "run --rm --volume $PWD:$PWD --workdir $PWD" ]
shift 7
PATH=$(dirname "$0")/image:$PATH exec "$@"
"""
COMPILER = f"""#!/bin/sh
set -eu
case "$*" in
    *--show-bin-path) echo "$PWD/.build/release" ;;
    *--static-swift-stdlib*) cp "{BINARY}" .build/release/fake-consul ;;
    *) echo "The binary would need Swift's libraries." >&2 && exit 1 ;;
esac
"""

ENVIRONMENT = {
    name: value for name, value in os.environ.items() if not name.startswith("FAKE_CONSUL_")
} | {
    "FAKE_CONSUL_CACHE": "off",
    "GOPROXY": "off",
    "GOTOOLCHAIN": "local",
    "PIP_COMPILE": "false",
    "RUNNER_ARCH": "X64",
    # Git only clones a submodule from a local path if this setting allows it.
    "GIT_ALLOW_PROTOCOL": "file",
}
# The times of object files can't show a build, because Swift may keep a file that wouldn't change.
BUILD = re.compile(r"Building the release|(Compiling|Emitting module) C?FakeConsul")
COMMIT = """
git add --all
git -c user.name=Test -c user.email=test@example.com -c commit.gpgsign=false commit -qm Test
"""


class StepFailed(Exception):
    pass


def require(condition, problem):
    if not condition:
        sys.exit(problem)


def shell(script, folder, environment=ENVIRONMENT, program="bash"):
    result = subprocess.run(
        [program, "-ec", script],
        cwd=folder,
        env=environment,
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=3 * 3600,
    )
    if result.returncode != 0:
        raise StepFailed(f"$ {script}\n{result.stdout}")
    return result.stdout.strip()


def write(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


class Runner:
    """Runs a job once. It has a new checkout, and the cache of earlier runs in its folder."""

    def __init__(self, folder):
        self.folder = folder
        self.workspace = folder / "workspace"
        shutil.rmtree(self.workspace, ignore_errors=True)
        self.workspace.mkdir()

        tools = folder / "tools"
        write(tools / "docker", DOCKER, 0o755)
        write(tools / "image/swift", COMPILER, 0o755)
        self.environment = ENVIRONMENT | {"PATH": f"{tools}:{ENVIRONMENT['PATH']}"}
        self.outputs = {}
        self.keys = []
        self.log = ""

    def run(self, steps):
        for step in steps:
            if self.is_enabled(step):
                outputs = self.run_script(step) if "run" in step else self.run_action(step)
                for name, value in (outputs or {}).items():
                    self.outputs[f"steps.{step['id']}.outputs.{name}"] = value

    def is_enabled(self, step):
        if "if" not in step:
            return True
        output, value = re.fullmatch(r"(\S+) != '(.*)'", step["if"]).groups()
        return self.outputs[output] != value

    def run_script(self, step):
        files = {name: self.folder / name for name in ["GITHUB_ENV", "GITHUB_OUTPUT"]}
        for file in files.values():
            file.write_text("")
        # The default shell in a container is sh.
        program = step.get("shell", "sh")
        self.log += shell(step["run"], self.workspace, self.environment | files, program) + "\n"

        variables, outputs = (
            dict(line.split("=", 1) for line in file.read_text().splitlines())
            for file in files.values()
        )
        self.environment |= variables
        return outputs

    def run_action(self, step):
        actions = {
            "./.github/actions/fake-consul": lambda _: self.run(ACTION["runs"]["steps"]),
            "actions/cache/restore": self.restore_cache,
            "actions/cache/save": self.save_cache,
            "actions/checkout": self.check_out,
            "actions/setup-go": lambda _: None,
            "actions/setup-python": self.set_up_python,
        }
        inputs = {
            name: re.sub(r"\$\{\{ (\S+) \}\}", lambda match: self.outputs[match[1]], str(value))
            for name, value in step.get("with", {}).items()
        }
        return actions[step["uses"].partition("@")[0]](inputs)

    def check_out(self, inputs):
        option = "--recurse-submodules" if inputs.get("submodules") == "True" else ""
        shell(f"git clone {option} ../project .", self.workspace)

    def set_up_python(self, _):
        # Both runs share the environment to save time. pip installs a local folder again anyway.
        shell(f"[ -d venv ] || '{sys.executable}' -m venv venv", self.folder)
        self.environment["PATH"] = f"{self.folder}/venv/bin:{self.environment['PATH']}"

    def save_cache(self, inputs):
        # Like the real action, this format keeps the fractions of modification times.
        shell(f"tar --posix -cf ../{inputs['key']}.tar {inputs['path']}", self.workspace)

    def restore_cache(self, inputs):
        self.keys.append(inputs["key"])
        if not (self.folder / f"{inputs['key']}.tar").exists():
            return {"cache-hit": ""}
        shell(f"tar -xf ../{inputs['key']}.tar {inputs['path']}", self.workspace)
        return {"cache-hit": "true"}


def create_repository(folder):
    """Commits the working tree's code, which may differ from its last commit."""
    for name in ["Integrations", "Sources", "Tests", "bin"]:
        shutil.copytree(ROOT / name, folder / name, symlinks=True)
    for name in [".gitignore", "Package.swift"]:
        shutil.copy(ROOT / name, folder)
    shell("git init" + COMMIT, folder)


def check_job(name, folder, repository):
    commands, files = PROJECTS[name]
    project = folder / "project"
    for path, text in files.items():
        write(project / path, text)
    test = project / list(files)[-1]
    correct = test.read_text()
    test.write_text("purple".join(correct.rsplit("blue", 1)))
    variables = ENVIRONMENT | {"REPOSITORY": str(repository)}
    shell("git init\n" + ADD_SUBMODULE + commands + COMMIT, project, variables)

    first = Runner(folder)
    try:
        first.run(JOBS[name]["steps"])
    except StepFailed as failure:
        require("purple" in str(failure), f"{name}: the job fails before its test:\n{failure}")
    else:
        sys.exit(f"{name}: the job passes although its test is broken")
    require(BUILD.search(first.log), f"{name}: the first run shows no build:\n{first.log}")

    test.write_text(correct)
    shell(COMMIT, project)
    second = Runner(folder)
    second.run(JOBS[name]["steps"])

    require(not BUILD.search(second.log), f"{name}: the second run builds again:\n{second.log}")
    commit = shell("git rev-parse HEAD", repository)
    require(all(commit in key for key in second.keys), f"{name}: a cache key lacks the commit")
    print(f"{name}: the first run builds fake-consul, and the second run reuses it", flush=True)


def main():
    require(sys.argv[2:], __doc__)
    if BINARY.parent.name == "release":
        libraries = shell(f"ldd '{BINARY}'", ROOT)
        require("libswift" not in libraries, f"the release needs Swift's libraries:\n{libraries}")

    with tempfile.TemporaryDirectory() as temporary:
        folder = pathlib.Path(temporary).resolve()
        create_repository(folder / "fake-consul")
        for name in sys.argv[2:]:
            try:
                check_job(name, folder / name, folder / "fake-consul")
            except StepFailed as failure:
                sys.exit(f"{name}: {failure}")


main()
