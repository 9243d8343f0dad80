// swift-tools-version: 6.2
import PackageDescription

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
        .target(name: "FakeConsulCollections", swiftSettings: .optimized),
        .target(
            name: "FakeConsulPrimitives",
            dependencies: ["FakeConsulCollections"],
            exclude: ["README.md"],
            swiftSettings: .optimized + .inlinable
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
            swiftSettings: .lean
        ),
        // Replaces functions of Dispatch, so only tests may link it.
        .target(name: "CFakeConsulSleeps", dependencies: ["CFakeConsulLinux"]),
        // Replaces functions of the C library, so only a test target that asks for it may link it.
        .target(name: "FakeConsulSystemClocks", dependencies: ["CFakeConsulLinux", "CFakeConsulSleeps"]),
        // Apart from FakeConsul, so that only tests link the testing library.
        .target(
            name: "FakeConsulTesting",
            dependencies: ["FakeConsul", .target(name: "CFakeConsulSleeps", condition: .when(platforms: [.linux]))],
            exclude: ["Debian"],
            linkerSettings: .debianFallback
        ),
        .target(
            name: "Scenarios",
            dependencies: ["FakeConsul", "FakeConsulLibC"],
            exclude: ["Library", "Clients"],
            swiftSettings: .lean
        ),
        .target(name: "FakeConsulExam", dependencies: ["FakeConsul", "Scenarios"], swiftSettings: .lean),
        // Only the command uses the tracer. It handles every read and write of a program, so it is optimized.
        .target(name: "CFakeConsulTracer"),
        .target(
            name: "FakeConsulTracer",
            dependencies: [
                "FakeConsul", "FakeConsulLibC", "Scenarios",
                .target(name: "CFakeConsulTracer", condition: .when(platforms: [.linux])),
            ],
            swiftSettings: .optimized
        ),
        .executableTarget(
            name: "fake-consul",
            dependencies: ["FakeConsul", "FakeConsulExam", "FakeConsulLibC", "FakeConsulTracer", "Scenarios"],
            exclude: ["commands.txt", "snapshot-requests.json"],
            swiftSettings: .lean
        ),

        // CONTRIBUTING.md describes the test targets.
        .target(name: "FakeConsulTestSupport", dependencies: ["FakeConsul", "FakeConsulLibC"], path: "Tests/Support"),
        // It is no test target, because the build system `swiftbuild` can't import one.
        .target(
            name: "FakeConsulHarness",
            dependencies: ["FakeConsul", "FakeConsulLibC", "FakeConsulTestSupport"],
            path: "Tests/Harness",
            swiftSettings: .leanTests + .usingInternals
        ),
        .executableTarget(name: "TracerProbe", path: "Tests/TracerProbe"),
        .tests("FakeConsulTests", using: ["FakeConsulHarness", "FakeConsulSystemClocks", "Scenarios"]),
        .tests("FakeConsulTestingTests", using: ["FakeConsulTesting", "FakeConsulSystemClocks", "Scenarios"]),
        .tests("ScenariosTests", using: ["Scenarios"]),
        .tests("ExamTests", using: ["FakeConsulExam"]),
        .tests("TracerTests", using: ["FakeConsulTracer", "TracerProbe"]),
        .tests("CommandTests", using: ["FakeConsulHarness", "fake-consul"]),
    ],
    swiftLanguageModes: [.v6]
)

// `swift test` compiles every test target, so the long tests exist only on request. They use the others' helpers.
if Context.environment["FAKE_CONSUL_LONG_TESTS"] == "1" {
    package.targets.append(
        .tests("LongTests", using: ["FakeConsulTests", "ScenariosTests", "ExamTests", "TracerTests", "CommandTests"])
    )
}

extension Target {
    static func tests(_ name: String, using others: [Dependency]) -> Target {
        .testTarget(
            name: name,
            dependencies: ["FakeConsul", "FakeConsulTestSupport"] + others,
            swiftSettings: .leanTests
        )
    }
}

// Set FAKE_CONSUL_NO_UNSAFE_FLAGS=1 to use a debugger, or if your toolchain rejects one of the flags below. Most only
// save time. From tools version 6.2, SwiftPM accepts them even in a dependency on a version.
nonisolated var allowsUnsafeFlags: Bool { Context.environment["FAKE_CONSUL_NO_UNSAFE_FLAGS"] != "1" }

extension [SwiftSetting] {
    /// Tests use debug builds, so these must be fast too. See "Debug builds" in ARCHITECTURE.md.
    static var leanTests: Self {
        flags("-enforce-exclusivity=unchecked")
            // Backtraces still have their function names, and failed tests their lines.
            + flags("-Xfrontend", "-gnone", "-Xfrontend", "-disable-debugger-shadow-copies")
            + flags("-Xfrontend", "-disable-llvm-verify", "-Xfrontend", "-sil-verify-none")
            + flags("-Xllvm", "-sil-disable-pass=mandatory-redundant-load-elimination")
            // Every batch parses the whole module again, but much larger ones take longer for each file.
            + flags("-driver-batch-size-limit", "150")
    }

    /// Also omits a pass that walks the whole batch for each file. It keeps the metadata that test discovery needs.
    static var lean: Self {
        leanTests + flags("-Xllvm", "-sil-disable-pass=preserve-always-emit-conformance-metadata")
    }

    /// Lets a release build of the whole package compile a target that has `@testable` imports.
    static var usingInternals: Self {
        flags("-Xfrontend", "-disable-testable-attr-requires-testable-module", in: .release)
    }

    static var optimized: Self { lean + flags("-O") }

    /// Lets other targets specialize Raft. `-cross-module-optimization` would ignore `package` symbols. Only one target
    /// can have this flag, because two would define the same specializations.
    static var inlinable: Self { flags("-enable-cmo-everything", in: .release) }

    private static func flags(_ flags: String..., in configuration: BuildConfiguration = .debug) -> Self {
        allowsUnsafeFlags ? [.unsafeFlags(flags, .when(configuration: configuration))] : []
    }
}

extension [LinkerSetting] {
    /// Debian's Swift 6.2 lacks a library that every test executable links. The linker searches this folder last.
    static var debianFallback: Self {
        let folder = Context.packageDirectory + "/Sources/FakeConsulTesting/Debian"
        return allowsUnsafeFlags ? [.unsafeFlags(["-Xlinker", "-L" + folder], .when(platforms: [.linux]))] : []
    }
}
