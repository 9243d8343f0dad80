// swift-tools-version: 6.2
import PackageDescription

// Tests use debug builds, so these must be fast too. See "Debug builds" in ARCHITECTURE.md.
let lean: [SwiftSetting] = [
    .unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .debug)),
    .unsafeFlags(["-Xfrontend", "-gline-tables-only"], .when(configuration: .debug)),
    .unsafeFlags(["-Xfrontend", "-disable-debugger-shadow-copies"], .when(configuration: .debug)),
]
let optimized: [SwiftSetting] = lean + [.unsafeFlags(["-O", "-assert-config", "Debug"], .when(configuration: .debug))]
// Lets other targets specialize Raft. `-cross-module-optimization` would ignore `package` symbols. Only one target can
// have this flag, because two would define the same specializations.
let inlinable: [SwiftSetting] = [.unsafeFlags(["-enable-cmo-everything"], .when(configuration: .release))]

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
        .target(name: "FakeConsulCollections", swiftSettings: optimized),
        .target(
            name: "FakeConsulPrimitives",
            dependencies: ["FakeConsulCollections"],
            exclude: ["README.md"],
            swiftSettings: optimized + inlinable
        ),
        .target(
            name: "FakeConsul",
            dependencies: [
                "FakeConsulLibC",
                "FakeConsulPrimitives",
                "CFakeConsulFiles",
                .target(name: "CFakeConsulEpoll", condition: .when(platforms: [.linux])),
            ],
            exclude: ["Shell/WebUI", "Tables", "World/Failures/failures.json"]
                + ["API", "Shell", "World", "Mesh", "Consul", "Base"].map { $0 + "/README.md" },
            swiftSettings: lean
        ),
        // Apart from FakeConsul, so that only tests link the testing library.
        .target(name: "FakeConsulTesting", dependencies: ["FakeConsul"]),
        .target(
            name: "Scenarios",
            dependencies: ["FakeConsul", "FakeConsulLibC"],
            exclude: ["Library", "ExamCases", "Clients", "Exam/rules.hcl"],
            swiftSettings: lean
        ),
        .executableTarget(
            name: "fake-consul",
            dependencies: ["FakeConsul", "FakeConsulLibC", "Scenarios"],
            exclude: ["agent-flags.txt", "commands.txt", "client-types.json", "snapshot-requests.json"],
            swiftSettings: lean
        ),
        .target(name: "FakeConsulTestSupport", dependencies: ["FakeConsulLibC"], path: "Tests/Support"),
        .testTarget(
            name: "FakeConsulTests",
            dependencies: [
                "FakeConsulTestSupport", "FakeConsul", "FakeConsulLibC", "FakeConsulPrimitives", "Scenarios",
                "fake-consul",
            ]
        ),
        .testTarget(
            name: "FakeConsulTestingTests",
            dependencies: ["FakeConsulTestSupport", "FakeConsulTesting", "Scenarios"]
        ),
        .testTarget(name: "ScenariosTests", dependencies: ["FakeConsulTestSupport", "Scenarios"]),
        .testTarget(
            name: "CommandTests",
            dependencies: ["FakeConsulTestSupport", "fake-consul", "FakeConsul", "Scenarios"]
        ),
    ],
    swiftLanguageModes: [.v6]
)
