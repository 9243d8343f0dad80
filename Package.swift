// swift-tools-version: 6.0
import PackageDescription

let package = Package(
    name: "fake-consul",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "FakeConsul", targets: ["FakeConsul"]),
        .library(name: "FakeConsulTesting", targets: ["FakeConsulTesting"]),
        .library(name: "Scenarios", targets: ["Scenarios"]),
        .executable(name: "fake-consul", targets: ["fake-consul"]),
    ],
    targets: [
        .target(name: "CEpoll"),
        .target(name: "CFiles"),
        .target(name: "LibC"),
        .target(
            name: "FakeConsul",
            dependencies: [
                "LibC",
                "CFiles",
                .target(name: "CEpoll", condition: .when(platforms: [.linux])),
            ],
            exclude: ["Shell/Page", "Tables", "World/Failures/failures.json"]
                + ["API", "Shell", "World", "Mesh", "Consul", "Base"].map { $0 + "/README.md" }
        ),
        // Apart from FakeConsul, so that only tests link the testing library.
        .target(name: "FakeConsulTesting", dependencies: ["FakeConsul"]),
        .target(
            name: "Scenarios",
            dependencies: ["FakeConsul"],
            exclude: ["Library", "Situations", "Clients", "Exam/rules.hcl"]
        ),
        .executableTarget(
            name: "fake-consul",
            dependencies: ["FakeConsul", "LibC", "Scenarios"],
            exclude: ["commands.txt", "client-types.json", "snapshot-requests.json"]
        ),
        .target(name: "TestSupport", dependencies: ["LibC"], path: "Tests/Support"),
        .testTarget(
            name: "FakeConsulTests",
            dependencies: ["TestSupport", "FakeConsul", "LibC", "Scenarios"]
        ),
        .testTarget(name: "FakeConsulTestingTests", dependencies: ["TestSupport", "FakeConsulTesting"]),
        .testTarget(name: "ScenariosTests", dependencies: ["TestSupport", "Scenarios"]),
        .testTarget(
            name: "CommandTests",
            dependencies: ["TestSupport", "fake-consul", "FakeConsul", "Scenarios"]
        ),
    ],
    swiftLanguageModes: [.v6]
)
