// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives
@testable import FakeConsulTests

/// Clusters under crashes, freezes, partitions, message loss, compaction, leadership transfers and membership changes.
struct RaftSimulationTests {
    /// Each block has 15 seeds.
    static let blocks = Effort.seeds(2)

    @Test(arguments: Self.blocks)
    func threeServers_keepAllInvariants(block: UInt64) {
        for seed in (block * 15)..<(block * 15 + 15) {
            let simulation = RaftSimulation(servers: 3, seed: seed, quiesces: seed % 2 == 1)
            if let report = simulation.runToTheEnd(chaos: .seconds(4)) {
                Issue.record("\(report)")
            }
        }
    }

    @Test(arguments: Self.blocks)
    func fiveServers_keepAllInvariants(block: UInt64) {
        for seed in (1_000 + block * 15)..<(1_000 + block * 15 + 15) {
            let simulation = RaftSimulation(servers: 5, seed: seed, quiesces: seed % 2 == 1)
            if let report = simulation.runToTheEnd(chaos: .seconds(4)) {
                Issue.record("\(report)")
            }
        }
    }

    @Test(arguments: [[PreVote.enabled], [.unsupported, .enabled], [.respondOnly, .enabled, .unsupported]])
    func mixedReleases_keepAllInvariants(preVotes: [PreVote]) {
        for seed in UInt64(2_000)..<2_030 {
            let simulation = RaftSimulation(
                servers: 3,
                seed: seed,
                quiesces: seed % 2 == 1,
                preVotes: preVotes
            )

            if let report = simulation.runToTheEnd(chaos: .seconds(4)) {
                Issue.record("\(report)")
            }
        }
    }

    /// Verifies that the checkers can fail, by injecting bugs.
    @Test(arguments: [
        (RaftSimulation.InjectedBug.forgedVotes, OneLeaderPerTerm() as any RaftChecker),
        (.garbledCommands, LogMatching()),
        (.forgedAcknowledgements, CommittedNeverLost()),
        (.lossyDisks, CommittedNeverLost()),
        (.skippedApplies, StateMachinesAgree()),
    ])
    func checker_detectsAnInjectedBug(injectedBug: RaftSimulation.InjectedBug, checker: any RaftChecker) {
        let caught = (UInt64(0)..<40).contains { seed in
            let simulation = RaftSimulation(
                servers: 3,
                seed: seed,
                injectedBug: injectedBug,
                watchedBy: [checker]
            )

            _ = simulation.runToTheEnd(chaos: .seconds(10))
            return simulation.violation?.checker == type(of: checker).name
        }
        expect(caught, "\(type(of: checker)) did not notice \(injectedBug)")
    }

    @Test func sameSeed_givesTheSameTrace() {
        func hash(_ seed: UInt64) -> String {
            let simulation = RaftSimulation(servers: 5, seed: seed)
            _ = simulation.runToTheEnd(chaos: .seconds(10))
            return simulation.trace.hash
        }

        expectEqual(hash(7), hash(7))
        expectNotEqual(hash(7), hash(8))
    }

    @Test func clients_makeProgress_underChaos() {
        let simulation = RaftSimulation(servers: 3, seed: 1)
        _ = simulation.runToTheEnd(chaos: .seconds(15))
        expectGreaterThan(simulation.acknowledged.count, 50)
    }
}
