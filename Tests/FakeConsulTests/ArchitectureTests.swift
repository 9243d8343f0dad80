// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Checks that the core does no I/O, and that the docs are complete. `.ci/layers` checks the dependencies between
/// folders, and `.ci/lint` the style.
struct ArchitectureTests {
    /// The layers below the shell must not use I/O, the real time or unseeded randomness.
    static let core = ["Base", "Consul", "Mesh", "World"]

    /// The state machine that orders the events of several processes is pure too, although it is part of the command.
    static let pureFiles =
        SourceFile.all(under: "Sources/FakeConsul", in: core)
        + SourceFile.all(under: "Sources/FakeConsulPrimitives")
        + SourceFile.all(under: "Sources/FakeConsulCollections")
        + SourceFile.all(under: "Sources/fake-consul/MultiProcess/Core")

    @Test func coreDoesNoIO() {
        let banned = [
            "import Foundation",
            "import Dispatch",
            "import FakeConsulLibC",
            "Date()",
            "UUID()",
            "Task {",
            "Task.",
            "await ",
            "async ",
            "ContinuousClock",
            "SystemRandomNumberGenerator",
            ".random(in:",
            ".shuffled()",
            ".randomElement()",
        ]

        let searches = banned.map { ByteSearch($0) }
        expect(!Self.pureFiles.isEmpty)
        for file in Self.pureFiles {
            let code = file.code
            for (name, search) in zip(banned, searches) where search.isFound(in: code) {
                Issue.record("\(file.path) uses \(name); the core must not use I/O, real time or unseeded randomness")
            }
        }
    }

    /// The files and folders that the developer docs mention must exist.
    @Test(arguments: ["ARCHITECTURE.md", "CONTRIBUTING.md", "docs/running-user-code.md"])
    func documentedPaths_exist(_ page: String) {
        let folders = [
            ".ci", "Benchmarks/Sources", "Examples/Sources", "Examples/Tests", "Integrations", "Sources", "Tests",
            "bin", "docs", "findings", "fixtures",
        ]
        let paths = folders.flatMap { folder in
            ["/\(folder)"]
                + (FileManager.default.subpaths(atPath: SourceFile.root + "/" + folder) ?? []).map {
                    "/\(folder)/\($0)"
                }
        }

        let known = Set(paths.flatMap { [$0, $0.replacing(".swift", with: "")] })
        for match in SourceFile.text(at: page).matches(of: /`([\w.][\w+.\/-]*)`/) {
            let name = match.1.hasSuffix("/") ? match.1.dropLast() : match.1
            guard name.contains("/") || name.contains(".swift") || name.contains(/\w\+[A-Z]/) else {
                continue
            }

            expect(
                known.contains { $0.hasSuffix("/" + name) },
                "\(page) names \(name), which does not exist"
            )
        }
    }

    /// `KVEndpoint.swift` has `KVEndpointTests.swift`. The parts of a large resource, such as
    /// `AgentCheckEndpoint.swift`, share the resource's tests.
    @Test func everyEndpointHasItsTests() {
        for folder in ["Consul/Endpoints", "Mesh"] {
            let tested = SourceFile.all(under: "Tests/FakeConsulTests/" + folder)
                .map { $0.name }
                .filter { $0.hasSuffix("EndpointTests.swift") }
                .map { String($0.dropLast("EndpointTests.swift".count)) }

            for file in SourceFile.all(under: "Sources/FakeConsul/" + folder)
            where file.name.hasSuffix("Endpoint.swift") {
                expect(
                    tested.contains { file.name.hasPrefix($0) },
                    "\(file.path) has no tests in Tests/FakeConsulTests/\(folder)"
                )
            }
        }
    }

    /// The pages of `docs/`, and what each must list.
    private static let lists: [(page: String, entries: [String])] = [
        ("reference/compatibility.md", World.routes.map { "`\($0.pattern)`" }),
        ("reference/faults.md", Fault.names.map { #""kind":"\#($0)""# }),
        ("reference/faults.md", WireRuleTests.actions.map { #""\#($0.name)""# }),
        ("reference/faults.md", FailureMode.all.map { "`\($0.name)`" }),
        ("reference/settings.md", Stanza(AgentConfiguration.Simulation.self).fields.map { "`\($0.name)`" }),
    ]

    @Test(arguments: lists)
    func pageIsComplete(_ page: String, _ entries: [String]) {
        let text = SourceFile.text(at: "docs/" + page)
        for entry in entries where !text.contains(entry) {
            Issue.record("docs/\(page) does not list \(entry)")
        }
    }

    /// Every public type is a promise to users, so it needs a place in the API reference.
    @Test func publicTypes_areThoseOfTheAPIReference() {
        let files = SourceFile.all(under: "Sources/FakeConsul") + SourceFile.all(under: "Sources/FakeConsulPrimitives")
        let declared = files.flatMap { file in
            SourceFile.text(at: file.path).split(separator: "\n")
                .filter { $0.hasPrefix("public ") && !$0.hasPrefix("public func ") }
                .compactMap { $0.firstMatch(of: /(?:struct|enum|class|actor|protocol) (\w+)/).map { String($0.1) } }
        }

        let catalog = SourceFile.text(at: "Sources/FakeConsul/Documentation.docc/FakeConsul.md")
        let listed = catalog.matches(of: /- \W{2}(?:FakeConsul\/)?(\w+)\W{2}\n/).map { String($0.1) }
        expectEqual(declared.sorted(), listed.sorted())
    }

    @Test(arguments: ["swift run fake-consul agent -dev", "swift test"])
    func readme_hasItsCommandsOnTheFirstScreen(_ command: String) throws {
        let screen = SourceFile.text(at: "README.md").split(separator: "\n", omittingEmptySubsequences: false)
            .prefix(20)
        expect(screen.contains { $0.hasPrefix(command + " ") })
    }

    @Test(arguments: ["README.md", "docs/reference/compatibility.md"])
    func recordedResponses_matchTheDocumentedCount(_ page: String) throws {
        let claim = try require(SourceFile.text(at: page).firstMatch(of: /more than ([\d,]+) recorded responses/))
        let claimed = try require(Int(claim.1.filter { $0 != "," }))
        expectGreaterThan(ContractCase.responseCount(), claimed)
    }
}
