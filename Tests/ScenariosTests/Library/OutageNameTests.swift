// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

/// An outage has one name as a named failure, a built-in scenario and an exam case.
struct OutageNameTests {
    private let names = FailureMode.all.map(\.name) + Scenario.names + Scenario.examCaseNames

    private func builtInScenarios() throws -> [Scenario] {
        try Scenario.names.map { try Scenario(named: $0) } + Scenario.examCaseNames.map { try Scenario(examCase: $0) }
    }

    @Test func scenario_hasTheNameOfTheFailureThatItInjects() throws {
        for scenario in try builtInScenarios() {
            for step in scenario.steps {
                // Exam cases use `watches-abandoned` only to make blocking queries notice their outage.
                if case .fault(.fail(let failure, _)) = step.action, failure.name != FailureMode.watchesAbandoned.name {
                    expectEqual(scenario.source.name, failure.name)
                }
            }
        }
    }

    /// Finds pairs such as `quorum-loss` and `lost-quorum`.
    @Test func names_differInMoreThanWordOrderAndEndings() {
        func stem(_ word: Substring) -> Substring {
            if word == "lost" || word == "loss" {
                return "lose"
            }
            let suffix = ["ed", "s"].first { word.hasSuffix($0) } ?? ""
            return word.dropLast(suffix.count)
        }

        let spellings = Dictionary(grouping: Set(names)) { $0.split(separator: "-").map(stem).sorted() }
        expectEqual(spellings.values.filter { $0.count > 1 }, [])
    }

    /// No test can tell whether different steps cause the same outage. Check that before you add a name here.
    @Test func sharedNames_areIntended() {
        let shared = Set(names).filter { name in names.count { $0 == name } > 1 }
        expectEqual(
            shared.sorted(),
            [
                "acl-not-found", "agent-restart", "clock-skew", "connection-refused", "datacenter-cut", "dns-cut",
                "dns-nxdomain", "dns-silence", "early-response", "empty-list", "gray-server", "index-goes-back",
                "no-leader", "quorum-loss", "reset-in-body", "rpc-limit", "session-gone", "slow-responses",
                "stale-follower", "starts-empty", "unknown-service",
            ]
        )
    }

    @Test func exam_usesItsOwnTestCase_whenAScenarioHasTheSameName() throws {
        let testCase = try require(Exam(command: ["true"]).testCases.first { $0.source.name == "quorum-loss" })
        expect(testCase.summary, hasPrefix: "All servers but one")
        try expect(Scenario(named: "quorum-loss").summary, hasPrefix: "Two of three servers")
    }
}
