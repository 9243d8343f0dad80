// swift-tools-version: 6.2
import PackageDescription

// Set FAKE_CONSUL_NO_UNSAFE_FLAGS=1 if your toolchain rejects one of the flags below. Most only save time.
// From tools version 6.2, SwiftPM accepts them even in a dependency on a version.
nonisolated var allowsUnsafeFlags: Bool { Context.environment["FAKE_CONSUL_NO_UNSAFE_FLAGS"] != "1" }

func unsafeFlags(_ flags: [String], in configuration: BuildConfiguration) -> [SwiftSetting] {
    guard allowsUnsafeFlags else { return [] }
    return [.unsafeFlags(flags, .when(configuration: configuration))]
}

// Tests use debug builds, so these must be fast too. See "Debug builds" in ARCHITECTURE.md.
let lean =
    unsafeFlags(["-enforce-exclusivity=unchecked"], in: .debug)
    + unsafeFlags(["-Xfrontend", "-gline-tables-only"], in: .debug)
    + unsafeFlags(["-Xfrontend", "-disable-debugger-shadow-copies"], in: .debug)
    // Every batch parses the whole module again, but much larger ones take longer for each file.
    + unsafeFlags(["-driver-batch-size-limit", "150"], in: .debug)
let optimized = lean + unsafeFlags(["-O", "-assert-config", "Debug"], in: .debug)
// Lets other targets specialize Raft. `-cross-module-optimization` would ignore `package` symbols. Only one target can
// have this flag, because two would define the same specializations.
let inlinable = unsafeFlags(["-enable-cmo-everything"], in: .release)

// Debian's Swift 6.2 lacks a library that every test executable links. The linker searches this folder last.
let debianFolder = Context.packageDirectory + "/Sources/FakeConsulTesting/Debian"
let debianFallback: [LinkerSetting] =
    allowsUnsafeFlags ? [.unsafeFlags(["-Xlinker", "-L" + debianFolder], .when(platforms: [.linux]))] : []

let package = Package(
    name: "fake-consul",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "FakeConsul", targets: ["FakeConsul"]),
        .library(name: "FakeConsulTesting", targets: ["FakeConsulTesting"]),
        .library(name: "FakeConsulSystemClocks", targets: ["FakeConsulSystemClocks"]),
        .library(name: "Scenarios", targets: ["Scenarios"]),
        .executable(name: "fake-consul", targets: ["fake-consul"]),
    ],
    targets: [
        .target(name: "CFakeConsulLinux"),
        .target(
            name: "CFakeConsulFiles",
            // The folders of the files that it embeds.
            cSettings: [
                .headerSearchPath("../FakeConsul/Shell/WebUI"),
                .headerSearchPath("../FakeConsul/Tables"),
                .headerSearchPath("../FakeConsul/Base/Faults"),
                .headerSearchPath("../Scenarios"),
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
                .target(name: "CFakeConsulLinux", condition: .when(platforms: [.linux])),
            ],
            exclude: ["Shell/WebUI", "Tables", "Base/Faults/failures.json"]
                + ["API", "Shell", "World", "Mesh", "Consul", "Base"].map { $0 + "/README.md" },
            swiftSettings: lean
        ),
        // Replaces functions of the C library, so only a test target that asks for it may link it.
        .target(name: "FakeConsulSystemClocks"),
        // Apart from FakeConsul, so that only tests link the testing library.
        .target(
            name: "FakeConsulTesting",
            dependencies: ["FakeConsul"],
            exclude: ["Debian"],
            linkerSettings: debianFallback
        ),
        .target(
            name: "Scenarios",
            dependencies: ["FakeConsul", "FakeConsulLibC"],
            exclude: ["Library", "Clients"],
            swiftSettings: lean
        ),
        .target(name: "FakeConsulExam", dependencies: ["FakeConsul", "Scenarios"], swiftSettings: lean),
        // Only the command uses the tracer. It handles every read and write of a program, so it is optimized.
        .target(name: "CFakeConsulTracer"),
        .target(
            name: "FakeConsulTracer",
            dependencies: [
                "FakeConsul", "FakeConsulLibC", "Scenarios",
                .target(name: "CFakeConsulTracer", condition: .when(platforms: [.linux])),
            ],
            swiftSettings: optimized
        ),
        .executableTarget(
            name: "fake-consul",
            dependencies: ["FakeConsul", "FakeConsulExam", "FakeConsulLibC", "FakeConsulTracer", "Scenarios"],
            exclude: ["commands.txt", "client-types.json", "snapshot-requests.json"],
            swiftSettings: lean
        ),
        .target(name: "FakeConsulTestSupport", dependencies: ["FakeConsulLibC"], path: "Tests/Support"),
        // It has no tests, but only a test target can use `@testable` in every configuration.
        .testTarget(
            name: "FakeConsulHarness",
            dependencies: ["FakeConsul", "FakeConsulLibC", "FakeConsulTestSupport", "fake-consul"],
            path: "Tests/Harness",
            swiftSettings: lean
        ),
        .testTarget(
            name: "FakeConsulTests",
            dependencies: [
                "FakeConsulHarness",
                "FakeConsulTestSupport", "FakeConsul", "FakeConsulLibC", "FakeConsulPrimitives", "FakeConsulTracer",
                "FakeConsulSystemClocks", "Scenarios",
            ],
            swiftSettings: lean
        ),
        .testTarget(
            name: "FakeConsulTestingTests",
            dependencies: ["FakeConsul", "FakeConsulTestSupport", "FakeConsulTesting", "Scenarios"]
        ),
        .testTarget(
            name: "ScenariosTests",
            dependencies: ["FakeConsul", "FakeConsulTestSupport", "Scenarios"],
            swiftSettings: lean
        ),
        .testTarget(
            name: "ExamTests",
            dependencies: ["FakeConsul", "FakeConsulExam", "FakeConsulTestSupport", "Scenarios"],
            swiftSettings: lean
        ),
        .executableTarget(name: "TracerProbe", path: "Tests/TracerProbe"),
        .testTarget(
            name: "TracerTests",
            dependencies: ["FakeConsul", "FakeConsulTestSupport", "FakeConsulTracer", "Scenarios", "TracerProbe"]
        ),
        .testTarget(
            name: "CommandTests",
            dependencies: ["FakeConsulHarness", "FakeConsulTestSupport", "fake-consul", "FakeConsul", "Scenarios"],
            swiftSettings: lean
        ),
    ],
    swiftLanguageModes: [.v6]
)
