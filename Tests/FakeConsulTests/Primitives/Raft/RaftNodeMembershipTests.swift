// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeMembershipTests {
    private let s4 = ServerID("s4")

    private func change(_ bench: inout NodeHarness, _ change: MembershipChange) -> RaftError? {
        var refusal: RaftError?
        bench.give { node in
            do throws(RaftError) {
                try node.changeMembership(change)
            } catch {
                refusal = error
            }
        }

        return refusal
    }

    @Test func newVoter_countsImmediately() {
        var bench = NodeHarness.leader()
        expectNil(change(&bench, .addVoter(s4, address: "10.0.0.4:8300")))
        expectEqual(bench.summary(of: "send"), ["send entries s2", "send entries s3", "send entries s4"])
        expectEqual(bench.node.membership.latest.quorum, 3)

        bench.acknowledge(from: NodeHarness.s2)
        expectEqual(bench.node.commitIndex, 2)

        bench.acknowledge(from: NodeHarness.s3)
        expectEqual(bench.node.commitIndex, 3)
        expect(bench.node.canChangeMembership)
    }

    @Test func changes_areTakenOneAtATime() {
        var bench = NodeHarness.leader()
        _ = change(&bench, .addNonvoter(s4, address: "10.0.0.4:8300"))
        expectEqual(change(&bench, .remove(s4)), .membershipChangeInProgress)
        bench.acknowledge(from: NodeHarness.s2)
        expectNil(change(&bench, .remove(s4)))
    }

    @Test func change_waitsForAnEntryOfTheOwnTerm() {
        var bench = NodeHarness.freshLeader()
        expectEqual(change(&bench, .remove(NodeHarness.s3)), .membershipChangeInProgress)
    }

    @Test func nonvoter_getsTheLogButDoesNotCount() {
        var bench = NodeHarness.leader()
        _ = change(&bench, .addNonvoter(s4, address: "10.0.0.4:8300"))
        bench.acknowledge(from: s4)
        expectEqual(bench.node.commitIndex, 2)
        bench.acknowledge(from: NodeHarness.s2)
        expectEqual(bench.node.commitIndex, 3)
    }

    @Test func removedServer_getsTheChange_andNoFurtherMessages() {
        var bench = NodeHarness.leader()
        _ = change(&bench, .remove(NodeHarness.s3))
        expectEqual(bench.summary(of: "send entries s3").count, 1)
        expectEqual(bench.summary(of: "cancel heartbeat"), ["cancel heartbeat s3"])
        bench.acknowledge(from: NodeHarness.s2)
        expectEqual(bench.node.commitIndex, 3)
    }

    @Test func leader_stepsDown_whenItsRemovalIsCommitted() {
        var bench = NodeHarness.leader()
        _ = change(&bench, .remove(NodeHarness.s1))
        bench.acknowledge(from: NodeHarness.s2)
        expect(bench.node.isLeader)

        bench.acknowledge(from: NodeHarness.s3)
        expectEqual(bench.summary(of: "apply"), ["apply 3...3"])
        expectEqual(bench.node.role, .follower)
    }

    @Test func loneServer_acceptsNewMembers() {
        var bench = NodeHarness.leader(of: 1)
        expectNil(change(&bench, .addVoter(NodeHarness.s2, address: "10.0.0.2:8300")))
        expectEqual(bench.node.commitIndex, 2)
        expectEqual(bench.summary(of: "set leaderLease").count, 1)

        bench.acknowledge(from: NodeHarness.s2)
        expectEqual(bench.node.commitIndex, 3)
        expectNil(change(&bench, .remove(NodeHarness.s2)))
        expectEqual(bench.node.commitIndex, 4)

        bench.give { node in _ = try? node.propose("x") }
        expectEqual(bench.summary, ["persist 5...5", "apply 5...5"])
    }
}
