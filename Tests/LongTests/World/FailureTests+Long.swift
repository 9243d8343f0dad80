// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension FailureTests {
    private static let unsupported: [String: [FailureClient.Placement]] = [
        "gossip-flap": [.singleAgent],
        "agent-replaced": FailureClient.Placement.allCases.filter { !$0.datacenters.contains("+") },
        "quorum-loss": [.singleAgent, .clientOfOneServer],
        "stale-follower": [.singleAgent, .clientOfOneServer],
    ]

    @Test(arguments: names, FailureClient.Placement.allCases)
    func failure_matchesItsSummary_untilItEnds(_ name: String, _ placement: FailureClient.Placement) throws {
        let client = try FailureClient(.find(name), at: placement, seed: 1)
        if Self.unsupported[name]?.contains(placement) == true {
            let missing = name == "agent-replaced" ? "a client agent" : "multiple servers"
            #expect(throws: FakeConsulError("\(name) requires a cluster with \(missing)")) {
                try client.inject()
            }
            return
        }

        // A quick test covers the single agent.
        guard placement != .singleAgent || !Self.namesForASingleAgent.contains(name) else { return }

        try client.checkSummary()
        expectRecovery(client)
    }

    /// The seed decides who leads, which server a client agent uses, and how long retries wait.
    @Test(arguments: FailureClient.Placement.allCases, UInt64(1)...5)
    func clusterFailures_matchTheirSummaries_withProductionTimeouts(
        _ placement: FailureClient.Placement,
        _ seed: UInt64
    ) throws {
        let json = #"{"performance":{"raft_multiplier":5}}"#
        for failure in [FailureMode.noLeader, .grayServer, .indexGoesBack, .startsEmpty, .sessionGone, .datacenterCut] {
            let client = try FailureClient(failure, at: placement, seed: seed, json: json)
            try client.checkSummary()
            expectRecovery(client)
        }
    }

    @Test(arguments: namesForASingleAgent)
    func failure_leavesNothingBehind_whenInjectedRepeatedly(_ name: String) throws {
        let client = try FailureClient(.find(name), at: .singleAgent)
        for _ in 0..<2 {
            try client.inject()
            try client.inject()
            expectRecovery(client)
        }
    }
}
