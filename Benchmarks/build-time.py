#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the CPU time of clean debug builds of two checkouts.

Two builds are measured: a package that links only FakeConsul, and the command, as its first run
builds it. The checkouts take turns, so other load on the machine affects both alike. All build
products go to a temporary directory.
"""

import argparse
import json
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile

USER_MANIFEST = """\
// swift-tools-version: 6.0
import PackageDescription

let package = Package(
    name: "User",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "fake-consul", path: %s)],
    targets: [
        .target(name: "User", dependencies: [.product(name: "FakeConsul", package: "fake-consul")])
    ]
)
"""


def write_user_package(checkout, folder):
    """Creates a package in the folder that depends only on the checkout's FakeConsul."""
    sources = folder / "Sources" / "User"
    sources.mkdir(parents=True)
    (sources / "User.swift").write_text("import FakeConsul\n")
    path = json.dumps(str(checkout), ensure_ascii=False)
    (folder / "Package.swift").write_text(USER_MANIFEST % path)


def child_cpu_time():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(checkout, build):
    """Returns the CPU seconds of one clean build."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        command = ["swift", "build", "--scratch-path", folder / "build", "--package-path"]
        if build == "library":
            write_user_package(checkout, folder / "User")
            command += [folder / "User", "--target", "User"]
        else:
            command += [checkout, "--product", "fake-consul"]

        before = child_cpu_time()
        result = subprocess.run(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        if result.returncode != 0:
            sys.exit(f"{result.stdout}\nthe build of {checkout} failed")
        return child_cpu_time() - before


def compare(checkouts, build, turns):
    times = {"old": [], "new": []}
    for turn in range(turns):
        # Alternating the order cancels out a steady change in the machine's speed.
        for name in ["old", "new"] if turn % 2 == 0 else ["new", "old"]:
            seconds = measure(checkouts[name], build)
            times[name].append(seconds)
            print(f"{build}, turn {turn + 1}, {name}: {seconds:.1f} s", file=sys.stderr)

    old, new = statistics.median(times["old"]), statistics.median(times["new"])
    print(f"{build}: old {old:.1f} s, new {new:.1f} s, ratio {new / old:.2f}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=pathlib.Path, help="the checkout to compare with")
    parser.add_argument("new", type=pathlib.Path, help="the checkout to measure")
    parser.add_argument("--turns", type=int, default=3, help="builds per checkout (default: 3)")
    parser.add_argument("--only", choices=["library", "package"], help="measure only this build")
    arguments = parser.parse_args()
    if arguments.turns < 1:
        parser.error("--turns must be at least 1")

    checkouts = {"old": arguments.old.resolve(), "new": arguments.new.resolve()}
    for build in [arguments.only] if arguments.only else ["library", "package"]:
        compare(checkouts, build, arguments.turns)


if __name__ == "__main__":
    main()
