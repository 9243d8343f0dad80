// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// A mistyped command line gets one line, with the right hint or none.
@Suite(.liveOverlapping)
struct HintTests {
    private func run(_ line: String) async throws -> BuiltCommand.Outcome {
        try await BuiltCommand.run(line.split(separator: " ").map(String.init))
    }

    @Test(arguments: [
        ("agnet", "; did you mean agent?"),
        ("sim kill leader", "; did you mean crash?"),
        ("scenario rnu", "; did you mean run?"),
        ("crash leader", "; did you mean sim crash?"),
        ("stop", "lists the commands"),
        ("sim stop", "lists the commands"),
        ("sim remove web", "lists the commands"),
        ("sim -json status", "as in `fake-consul sim status [options]`"),
        ("run -sim-server 3", "; did you mean -sim-servers?"),
        ("run -allow-inconclusive", "; use -sim-allow-inconclusive"),
        ("scenario run a -sim-client 1", "; did you mean -clients?"),
        ("agent -sim-client 1", "; did you mean -sim-clients?"),
        ("agent -sim-bind a", "; did you mean -bind?"),
        ("agent -datadir a", "; did you mean -data-dir?"),
        ("agent -paused", "; did you mean -sim-paused?"),
        ("agent -sim-services 3", "lists the options"),
        ("agent -token a", "lists the options"),
    ])
    func mistake_getsOneLine(line: String, ending: String) async throws {
        let errors = try await run(line).errors
        expect(errors, hasSuffix: ending + "\n")
        expectEqual(errors.count(where: \.isNewline), 1)
    }

    @Test func help_canFollowAGroup() async throws {
        try await expect(run("sim help crash").output, hasPrefix: "Usage: fake-consul sim crash ")
    }
}
