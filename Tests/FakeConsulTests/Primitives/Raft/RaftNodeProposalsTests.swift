// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeProposalsTests {
    @Test func loneServer_persistsAndAppliesInOneStep() throws {
        var bench = NodeHarness.leader(of: 1)
        bench.give { node in expectEqual(try? node.propose("x"), 3) }
        expectEqual(bench.summary, ["persist 3...3", "apply 3...3"])
        expectEqual(bench.node.log[3]?.proposedAt, bench.now)
    }

    @Test func batch_isOneWrite() {
        var bench = NodeHarness.leader(of: 1)
        bench.give { node in
            expectEqual(try? node.propose(contentsOf: ["a", "b"]), 3...4)
            expectEqual(try? node.propose(contentsOf: []), .some(nil))
        }
        expectEqual(bench.summary, ["persist 3...4", "apply 3...4"])
    }

    @Test func barrier_isAnEntry() {
        var bench = NodeHarness.leader(of: 1)
        bench.give { node in _ = try? node.proposeBarrier() }
        guard case .barrier? = bench.node.log[3]?.kind else {
            Issue.record("no barrier")
            return
        }
    }

    @Test func follower_rejectsProposals() {
        var bench = NodeHarness.follower()
        #expect(throws: RaftError("node is not the leader")) { try bench.node.propose("x") }
        #expect(throws: RaftError("node is not the leader")) { _ = try bench.node.verifyLeader() }
    }

    @Test func verification_isImmediate_forALoneServer() {
        var bench = NodeHarness.leader(of: 1)
        bench.give { node in _ = try? node.verifyLeader() }
        expectEqual(bench.summary, ["verified 1"])
    }

    @Test func verification_needsAQuorumThatRepliesToLaterMessages() {
        var bench = NodeHarness.leader(of: 5)
        let before = bench.node.sequence
        bench.give { node in _ = try? node.verifyLeader() }
        expectEqual(bench.summary(of: "send").count, 4)

        bench.acknowledgeHeartbeat(from: NodeHarness.s2, sequence: before)
        bench.acknowledgeHeartbeat(from: NodeHarness.s3, sequence: before)
        expect(bench.summary.isEmpty)

        bench.acknowledgeHeartbeat(from: NodeHarness.s2, sequence: before + 1)
        expect(bench.summary.isEmpty)

        bench.acknowledgeHeartbeat(from: NodeHarness.s3, sequence: before + 2)
        expectEqual(bench.summary, ["verified 1"])
    }

    @Test func verification_fails_whenAnotherTermHasBegun() {
        var bench = NodeHarness.leader()
        bench.give { node in _ = try? node.verifyLeader() }
        bench.acknowledgeHeartbeat(from: NodeHarness.s2, term: 9)
        expectEqual(bench.summary(of: "not verified"), ["not verified 1: node is not the leader"])
    }

    @Test func verification_fails_whenTheLeaseExpires() {
        var bench = NodeHarness.leader()
        bench.give { node in _ = try? node.verifyLeader() }
        bench.fire(.leaderLease)
        bench.fire(.leaderLease)
        expectEqual(
            bench.summary(of: "not verified"),
            ["not verified 1: leadership lost while committing log"]
        )
    }
}
