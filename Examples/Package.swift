// swift-tools-version: 6.2
// SPDX-License-Identifier: MIT

import PackageDescription

let package = Package(
    name: "Examples",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "fake-consul", path: "..")],
    targets: [
        // The code under test doesn't depend on fake-consul.
        .target(name: "ConsulExamples"),
        .target(name: "Settings"),
        .executableTarget(name: "orders", dependencies: ["ConsulExamples"]),
        .testTarget(
            name: "ConsulExamplesTests",
            dependencies: [
                "ConsulExamples",
                "Settings",
                .product(name: "FakeConsul", package: "fake-consul"),
                .product(name: "FakeConsulTesting", package: "fake-consul"),
            ]
        ),
    ]
)
