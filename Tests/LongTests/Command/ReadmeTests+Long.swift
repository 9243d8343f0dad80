// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension ReadmeTests {
    @Test(.enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"))
    func scenario_passes() async throws {
        let folder = TemporaryDirectory()
        let root = URL(fileURLWithPath: #filePath + "/../../../..").standardized.path
        try FileManager.default.createSymbolicLink(
            atPath: folder.path + "/Examples",
            withDestinationPath: root + "/Examples"
        )
        folder.write(Array(try block(containing: "expect {").joined(separator: "\n").utf8), to: "outage.hcl")

        let command = try block(containing: "scenario run")[0].split(separator: " ").map(String.init)
        let outcome = try await BuiltCommand.run(Array(command.dropFirst()), in: URL(fileURLWithPath: folder.path))
        expectEqual(outcome.status, 0, "\(outcome)")
        expect(outcome.output, hasPrefix: "All 4 seeds passed")
        withExtendedLifetime(folder) {}
    }
}
