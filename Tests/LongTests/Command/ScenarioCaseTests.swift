// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// Runs the files in `fixtures/scenarios`. CONTRIBUTING.md describes their header.
@Suite(
    .liveOverlapping,
    .enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"),
    .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/curl"), "needs curl")
)
struct ScenarioCaseTests {
    let folder = TemporaryDirectory()

    @Test(arguments: ScenarioCase.runnablePaths)
    func file_getsItsVerdict(path: String) async throws {
        let file = ScenarioCase(path: path)
        for line in file.header {
            expect(ScenarioCase.keys, contains: line.key, "\(path) has an unknown key")
            expect(!line.value.isEmpty, "\(path) has no value for \(line.key)")
        }

        let verdicts = file.values(of: "verdict")
        expectEqual(verdicts.count, 1, "\(path) needs one verdict")
        let verdict = try require(CommandVerdict(rawValue: verdicts.first ?? ""), "\(path) has no valid verdict")

        var arguments = ["scenario", "run", SourceFile.path(of: ScenarioCase.folder + "/" + path)]
        for flags in file.values(of: "flags") {
            arguments += flags.components(separatedBy: " ")
        }
        let outcome = try await BuiltCommand.run(arguments, environment: ["TMPDIR": folder.path, "no_proxy": "*"])
        let output = outcome.output + outcome.errors

        expectEqual(outcome.verdict, verdict, output)
        for text in file.values(of: "says") {
            expect(output, contains: text)
        }
        for text in file.values(of: "omits") {
            expect(!output.contains(text), "the output contains \"\(text)\":\n\(output)")
        }
    }

    /// Swift Testing can't skip a single argument, so this test is skipped in place of the cases that lack a program.
    @Test(.enabled(if: ScenarioCase.missingPrograms.isEmpty, "some cases need namespaces, or a missing program"))
    func cases_areFound() {
        expect(!ScenarioCase.runnablePaths.isEmpty, "\(ScenarioCase.folder) has no cases")
    }
}

/// The header of a file in `fixtures/scenarios`.
struct ScenarioCase: Sendable {
    struct HeaderLine: Sendable {
        let key: String
        let value: String
    }

    static let folder = "fixtures/scenarios"
    static let keys: [String] = ["verdict", "says", "omits", "flags", "needs"]

    static let all: [ScenarioCase] = {
        let paths: [String] = FileManager.default.subpaths(atPath: SourceFile.path(of: ScenarioCase.folder)) ?? []
        return paths.filter { $0.hasSuffix(".hcl") }.sorted().map { ScenarioCase(path: $0) }
    }()

    static let runnablePaths: [String] = ScenarioCase.all.filter { $0.unmetNeeds.isEmpty }.map { $0.path }
    static let missingPrograms: [String] = ScenarioCase.all.flatMap { $0.unmetNeeds }

    /// The path relative to `folder`.
    let path: String
    /// The lines of the first comment that have the form `# key: value`.
    let header: [HeaderLine]

    init(path: String) {
        var header: [HeaderLine] = []
        for line in SourceFile.text(at: Self.folder + "/" + path).components(separatedBy: "\n") {
            guard line.hasPrefix("#") else { break }
            guard let match = line.wholeMatch(of: #/# *([\w-]+): *(.*)/#) else { continue }
            header.append(HeaderLine(key: String(match.1), value: String(match.2)))
        }

        self.path = path
        self.header = header
    }

    var unmetNeeds: [String] {
        values(of: "needs").filter { $0 == "namespaces" ? !TestSystem.permitsNamespaces : !TestSystem.hasProgram($0) }
    }

    func values(of key: String) -> [String] {
        header.filter { $0.key == key }.map { $0.value }
    }
}
