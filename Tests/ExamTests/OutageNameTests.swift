// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulExam
import FakeConsulTestSupport
import Scenarios
import Testing

/// An outage has one name as a named failure, a built-in scenario and an exam case.
struct OutageNameTests {
    private let names = FailureMode.all.map(\.name) + Scenario.names + TestCase.all.map(\.name)

    @Test func scenario_hasTheNameOfTheFailureThatItInjects() throws {
        for scenario in try Scenario.names.map({ try Scenario(named: $0) }) {
            for step in scenario.steps {
                if case .fault(.fail(let failure, _)) = step.action {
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
                "acl-not-found", "agent-replaced", "agent-restart", "clock-skew", "connection-refused",
                "datacenter-cut", "dns-cut",
                "dns-fails", "dns-nxdomain", "dns-silence", "early-response", "empty-list", "gray-server",
                "index-goes-back",
                "no-leader", "quorum-loss", "reset-in-body", "rpc-limit", "session-gone", "slow-responses",
                "stale-follower", "starts-empty", "unknown-service",
            ]
        )
    }
}
