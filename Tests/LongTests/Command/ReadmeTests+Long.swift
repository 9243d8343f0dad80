// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension ReadmeTests {
    @Test(.enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"))
    func scenario_failsAsShown_andPassesWithoutTheBug() async throws {
        let folder = TemporaryDirectory()
        let root = URL(fileURLWithPath: #filePath + "/../../../..").standardized.path
        try FileManager.default.createSymbolicLink(
            atPath: folder.path + "/Examples",
            withDestinationPath: root + "/Examples"
        )
        folder.write(Array(try block(containing: "expect {").joined(separator: "\n").utf8), to: "outage.hcl")

        // The first line is `$ BUG=NAME fake-consul ARGUMENTS`.
        let session = try block(containing: "scenario run")
        let words = session[0].split(separator: " ").map(String.init)
        let bug = String(words[1].trimmingPrefix("BUG="))
        let arguments = Array(words.dropFirst(3))
        let directory = URL(fileURLWithPath: folder.path)

        let failed = try await BuiltCommand.run(arguments, environment: ["BUG": bug], in: directory)
        expectEqual(failed.verdict, .failed, "\(failed)")
        var printed: ArraySlice<String> = failed.output.components(separatedBy: "\n").map(withoutNumbers)[...]
        for line in session.dropFirst() where line != "..." {
            let position = try require(printed.firstIndex(of: withoutNumbers(line)), "\(line)\n\(failed)")
            printed = printed[position...].dropFirst()
        }

        let passed = try await BuiltCommand.run(arguments, in: directory)
        expectEqual(passed.verdict, .passed, "\(passed)")
        expect(passed.output, hasPrefix: "PASS outage.hcl")

        // In a fresh clone, Python tries to write its cache.
        let programs = folder.path + "/Examples/chaos/programs"
        try FileManager.default.removeItem(atPath: folder.path + "/Examples")
        try FileManager.default.createDirectory(atPath: programs, withIntermediateDirectories: true)
        for name in ["/worker.py", "/common.py"] {
            try FileManager.default.copyItem(atPath: root + "/Examples/chaos/programs" + name, toPath: programs + name)
        }
        for (bug, verdict) in [(bug, CommandVerdict.failed), ("", .passed)] {
            let variables: [String: String] = ["BUG": bug, "PYTHONDONTWRITEBYTECODE": ""]
            let outcome = try await BuiltCommand.run(arguments, denying: .mount, environment: variables, in: directory)
            expectEqual(outcome.verdict, verdict, "\(outcome)")
        }
        expectEqual(try FileManager.default.contentsOfDirectory(atPath: programs).count, 2)
        withExtendedLifetime(folder) {}
    }

    /// Masks times and IDs, which can depend on the date and on the installed Python.
    private func withoutNumbers(_ line: String) -> String {
        line.replacing(#/[0-9a-f]{8}|\d+/#, with: "0")
    }
}
