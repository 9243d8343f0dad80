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
        .target(name: "CFakeConsulEpoll"),
        .target(
            name: "CFakeConsulFiles",
            // The folders of the files that it embeds.
            cSettings: [
                .headerSearchPath("../FakeConsul/Shell/WebUI"),
                .headerSearchPath("../FakeConsul/Tables"),
                .headerSearchPath("../FakeConsul/World/Failures"),
                .headerSearchPath("../Scenarios"),
                .headerSearchPath("../Scenarios/Exam"),
                .headerSearchPath("../fake-consul"),
            ]
        ),
        .target(name: "FakeConsulLibC"),
        .target(
            name: "FakeConsul",
            dependencies: [
                "FakeConsulLibC",
                "CFakeConsulFiles",
                .target(name: "CFakeConsulEpoll", condition: .when(platforms: [.linux])),
            ],
            exclude: ["Shell/WebUI", "Tables", "World/Failures/failures.json"]
                + ["API", "Shell", "World", "Mesh", "Consul", "Base"].map { $0 + "/README.md" }
        ),
        // Apart from FakeConsul, so that only tests link the testing library.
        .target(name: "FakeConsulTesting", dependencies: ["FakeConsul"]),
        .target(
            name: "Scenarios",
            dependencies: ["FakeConsul", "FakeConsulLibC"],
            exclude: ["Library", "ExamCases", "Clients", "Exam/rules.hcl"]
        ),
        .executableTarget(
            name: "fake-consul",
            dependencies: ["FakeConsul", "FakeConsulLibC", "Scenarios"],
            exclude: ["agent-flags.txt", "commands.txt", "client-types.json", "snapshot-requests.json"]
        ),
        .target(name: "FakeConsulTestSupport", dependencies: ["FakeConsulLibC"], path: "Tests/Support"),
        .testTarget(
            name: "FakeConsulTests",
            dependencies: ["FakeConsulTestSupport", "FakeConsul", "FakeConsulLibC", "Scenarios", "fake-consul"]
        ),
        .testTarget(
            name: "FakeConsulTestingTests",
            dependencies: ["FakeConsulTestSupport", "FakeConsulTesting", "Scenarios"]
        ),
        .testTarget(name: "ScenariosTests", dependencies: ["FakeConsulTestSupport", "Scenarios", "fake-consul"]),
        .testTarget(
            name: "CommandTests",
            dependencies: ["FakeConsulTestSupport", "fake-consul", "FakeConsul", "Scenarios"]
        ),
    ],
    swiftLanguageModes: [.v6]
)
