// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

/// Checks the sources against `ARCHITECTURE.md`: what the core must not do, and the size limits. `.ci/layers` checks
/// the dependencies between folders.
struct ArchitectureTests {
    /// The layers below the shell must not use I/O, the real time or unseeded randomness.
    static let core = ["Base", "Consul", "Mesh", "World"]

    /// The state machine that orders the events of several processes is pure too, although it is part of the command.
    static let pureFiles =
        SourceFile.all(under: "Sources/FakeConsul", in: core)
        + SourceFile.all(under: "Sources/fake-consul/MultiProcess/Core")

    @Test(arguments: pureFiles)
    func coreDoesNoIO(_ file: SourceFile) {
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

        let code = file.code
        for name in banned where code.contains(name) {
            Issue.record("\(file.path) uses \(name); the core has neither I/O nor time nor chance of its own")
        }
    }

    /// The files and folders that the developer docs mention must exist.
    @Test(arguments: ["ARCHITECTURE.md", "CONTRIBUTING.md"])
    func documentedPaths_exist(_ page: String) {
        let folders = [
            ".ci", "Benchmarks/Sources", "Sources", "Tests", "bin", "docs", "findings", "fixtures",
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

    /// All other files are the same on Linux and macOS: they import FakeConsulLibC.
    @Test(arguments: SourceFile.all(under: "Sources") + SourceFile.all(under: "Tests"))
    func platformsDifferInFewFiles(_ file: SourceFile) {
        if file.path.hasPrefix("Sources/FakeConsulLibC/")
            || file.path.hasPrefix("Sources/FakeConsul/Shell/IO/Platform/")
        {
            return
        }

        let code = file.code
        for name in ["import Glibc", "import Darwin", "canImport(Glibc)", "canImport(Darwin)", "#if os("]
        where code.contains(name) {
            Issue.record("\(file.path) has \(name); import FakeConsulLibC, and put differences into Shell/IO/Platform")
        }
    }

    @Test(
        arguments: SourceFile.all(under: "Sources") + SourceFile.all(under: "Tests")
            + SourceFile.all(under: "Benchmarks")
    )
    func filesAreShort(_ file: SourceFile) {
        expect(
            file.lines.first?.hasPrefix("// SPDX-License-Identifier: MIT") ?? false,
            "\(file.path) has no licence line"
        )
        expectAtMost(file.lines.count, 400, "\(file.path) has \(file.lines.count) lines; 400 is the most")

        // swift-format does not count a comma at the end.
        for (number, line) in file.lines.enumerated()
        where line.count > (line.hasSuffix(",") ? 121 : 120) && !line.holdsLongText {
            Issue.record("\(file.path):\(number + 1) has \(line.count) columns; 120 is the most")
        }

        for function in file.longFunctions {
            Issue.record("\(file.path): \(function); 80 lines are the most")
        }

        for marker in ["TO" + "DO", "FIX" + "ME", "XX" + "X "] where file.text.contains(marker) {
            Issue.record("\(file.path) has a \(marker)")
        }
    }

    /// The compiler expands these macros again and again, which once took half of the tests' build (Tests/Support).
    @Test(
        arguments: SourceFile.all(
            under: "Tests",
            in: ["CommandTests", "FakeConsulTests", "ScenariosTests"]
        )
    )
    func expensiveMacros_haveCheaperForms(_ file: SourceFile) {
        for name in ["@Suite " + "struct", "#requ" + "ire("] where file.code.contains(name) {
            Issue.record("\(file.path) has \(name)")
        }
    }

    /// The quotient of two durations is a `Double`, which can be just below the whole number.
    @Test(arguments: SourceFile.all(under: "Sources/Scenarios"))
    func timesAreIntegers(_ file: SourceFile) {
        for name in ["/ .seconds(", "/ .milliseconds("] where file.code.contains(name) {
            Issue.record("\(file.path) has \(name); use Duration.milliseconds")
        }
    }

    /// `KVEndpoint.swift` has `KVEndpointTests.swift`. The parts of a large resource, such as
    /// `AgentCheckEndpoint.swift`, share the resource's tests.
    @Test func everyEndpointHasItsTests() {
        for room in ["Consul/Endpoints", "Mesh"] {
            let tested = SourceFile.all(under: "Tests/FakeConsulTests/" + room)
                .map { $0.name }
                .filter { $0.hasSuffix("EndpointTests.swift") }
                .map { String($0.dropLast("EndpointTests.swift".count)) }

            for file in SourceFile.all(under: "Sources/FakeConsul/" + room) where file.name.hasSuffix("Endpoint.swift")
            {
                expect(
                    tested.contains { file.name.hasPrefix($0) },
                    "\(file.path) has no tests in Tests/FakeConsulTests/\(room)"
                )
            }
        }
    }

    /// The pages of `docs/`, and what each must list.
    private static let lists: [(page: String, entries: [String])] = [
        ("compatibility.md", World.routes.map { "`\($0.pattern)`" }),
        ("faults.md", Fault.names.map { #""kind":"\#($0)""# }),
        ("faults.md", WireRuleTests.actions.map { #""\#($0.name)""# }),
        ("faults.md", Failure.all.map { "`\($0.name)`" }),
        ("clusters.md", Stanza(AgentConfiguration.Simulation.self).fields.map { "`\($0.name)`" }),
    ]

    @Test(arguments: lists)
    func pageIsComplete(_ page: String, _ entries: [String]) {
        let text = SourceFile.text(at: "docs/" + page)
        for entry in entries where !text.contains(entry) {
            Issue.record("docs/\(page) does not list \(entry)")
        }
    }

    @Test(arguments: ["README.md", "docs/compatibility.md"])
    func recordedResponses_matchTheDocumentedCount(_ page: String) throws {
        let claim = try require(SourceFile.text(at: page).firstMatch(of: /more than ([\d,]+) recorded answers/))
        let claimed = try require(Int(claim.1.filter { $0 != "," }))
        expectGreaterThan(ContractCase.responseCount(), claimed)
    }
}
