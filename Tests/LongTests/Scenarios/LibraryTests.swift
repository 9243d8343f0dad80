// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import ScenariosTests

/// The built-in scenarios pass, and fail when the behavior that they guard is broken.
struct LibraryTests {
    /// `.ci/run --release` runs them with 100 seeds.
    @Test(arguments: Scenario.names)
    func scenario_passes(_ name: String) throws {
        let run = try Scenario(parsing: Scenario.file(named: name), name: name).run(seed: 1)
        expect(run.passed, "\(run)")
    }

    @Test(arguments: Mutation.all)
    func scenario_noticesTheMutation(_ mutation: Mutation) throws {
        let run = try Scenario(parsing: mutation.file).run(seed: 1)
        // Without a leave, the lock is never lost, so the expectation on its return never applies.
        expectEqual(
            run.verdict.name,
            mutation.scenario == "agent-restart-with-locks" ? "inconclusive" : "failed",
            "\(run)"
        )
    }

    @Test func everyScenario_hasAMutation() {
        expectEqual(Mutation.all.map(\.scenario), Scenario.names)
    }
}
