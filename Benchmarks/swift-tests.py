#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compares the CPU time of 200 parallel Swift tests in two clones.

usage: swift-tests.py CLONE OLD_CLONE

Needs Linux. It builds a test package for each clone, which takes minutes. Each figure is the best of several rounds.
"""

import json
import pathlib
import resource
import subprocess
import sys
import tempfile

ROUNDS = 5
MANIFEST = """// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "Parallel",
    dependencies: [.package(name: "fake-consul", path: CLONE)],
    targets: [
        .testTarget(
            name: "ParallelTests",
            dependencies: [
                .product(name: "FakeConsul", package: "fake-consul"),
                .product(name: "FakeConsulTesting", package: "fake-consul"),
            ]
        )
    ]
)
"""
TESTS = """
import FakeConsul
import FakeConsulTesting
import Foundation
import FoundationNetworking
import Testing

@Test(.fakeConsul(servers: 3, clients: 1, seed: 1, clock: .manual), arguments: 1...200)
func pollsThroughALeaderCrash(number: Int) async throws {
    let consul = try FakeConsul.current
    try await consul.kv.put("color", "blue")
    let poller = Task { [url = consul.url.appending(path: "v1/kv/color"), clock = consul.clock] in
        while true {
            _ = try await URLSession.shared.data(from: url)
            try await clock.sleep(for: .seconds(5))
        }
    }
    defer { poller.cancel() }

    try await consul.wait(for: .request(.all))
    try await consul.inject(.crash(.leader))
    try await consul.advance(by: .seconds(60))
    try await consul.verify(.all, .between(5...15))
}
"""


def build(folder: pathlib.Path, clone: str) -> pathlib.Path:
    """Returns the test binary of a package that depends on the clone."""
    tests = folder / "Tests/ParallelTests"
    tests.mkdir(parents=True)
    (tests / "ParallelTests.swift").write_text(TESTS)
    path = json.dumps(str(pathlib.Path(clone).resolve()), ensure_ascii=False)
    (folder / "Package.swift").write_text(MANIFEST.replace("CLONE", path))
    subprocess.run(["swift", "build", "--build-tests"], cwd=folder, stdout=sys.stderr, check=True)
    return folder / ".build/debug/ParallelPackageTests.xctest"


def children_cpu_time() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(binary: pathlib.Path) -> float:
    start = children_cpu_time()
    subprocess.run([binary, "--testing-library", "swift-testing"], capture_output=True, check=True)
    return children_cpu_time() - start


if len(sys.argv) != 3:
    sys.exit(__doc__)

with tempfile.TemporaryDirectory() as root:
    new_binary = build(pathlib.Path(root, "new"), sys.argv[1])
    old_binary = build(pathlib.Path(root, "old"), sys.argv[2])
    rounds = [(measure(new_binary), measure(old_binary)) for _ in range(ROUNDS)]

new, old = map(min, zip(*rounds))
print(f"200 tests: {new:.2f} s of {old:.2f} s of CPU time, {new / old:.2f}")
