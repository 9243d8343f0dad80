// swift-tools-version: 6.2
// SPDX-License-Identifier: MIT

import PackageDescription

// Its own package, so that nothing of it reaches users.
let package = Package(
    name: "Benchmarks",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "fake-consul", path: "..")],
    targets: [
        .executableTarget(
            name: "Benchmarks",
            dependencies: [
                .product(name: "FakeConsul", package: "fake-consul"),
                .product(name: "Scenarios", package: "fake-consul"),
            ]
        ),
        // Apart from the others, because it replaces the system's clocks.
        .executableTarget(
            name: "VirtualHour",
            dependencies: [
                .product(name: "FakeConsul", package: "fake-consul"),
                .product(name: "FakeConsulSystemClocks", package: "fake-consul"),
            ]
        ),
        .executableTarget(name: "Corpus", dependencies: [.product(name: "FakeConsul", package: "fake-consul")]),
    ],
    swiftLanguageModes: [.v6]
)
