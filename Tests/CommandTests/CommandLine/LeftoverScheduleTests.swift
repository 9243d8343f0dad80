// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// Runs commands in a shell in which `FAKE_CONSUL_SCHEDULE` is still set.
@Suite(.liveOverlapping)
struct LeftoverScheduleTests {
    private func run(_ command: String) async throws -> BuiltCommand.Outcome {
        try await BuiltCommand.run(
            command.split(separator: " ").map(String.init),
            environment: ["FAKE_CONSUL_SCHEDULE": #"{"seed":1,"faults":[]}"#]
        )
    }

    @Test(arguments: [
        ("-only", "exam -only no-leader -- true"),
        ("-only", "exam -real-time -only no-leader -- true"),
        ("-seeds", "exam -seeds 20 -- true"),
        ("-baseline", "exam -baseline exam.json -- true"),
        ("-seeds", "scenario run leader-loss -seeds 20"),
        ("-seeds", "scenario run leader-loss -seeds 20 -- true"),
    ])
    func flagThatAsksForOtherRuns_isRejected(flag: String, command: String) async throws {
        let outcome = try await run(command)
        expectEqual(outcome.verdict, .error)
        expect(outcome.errors, contains: "\(flag): cannot be combined with FAKE_CONSUL_SCHEDULE")
    }

    @Test func scenario_rejectsTheChangesOfAnExam() async throws {
        let schedule = #"{"seed":1,"faults":[],"changes":[{"kind":"new_value","of":"a","dc":"dc1"}]}"#
        let outcome = try await BuiltCommand.run(
            ["scenario", "run", "leader-loss"],
            environment: ["FAKE_CONSUL_SCHEDULE": schedule]
        )
        expectEqual(outcome.verdict, .error)
        expect(outcome.errors, contains: "run the exam with -save")
    }

    @Test func scenario_saysThatOnlyTheScheduleRan() async throws {
        let outcome = try await run("scenario run leader-loss -seed 7")
        expect(outcome.output, contains: "FAKE_CONSUL_SCHEDULE is set, so only that run was performed")
    }
}
