// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct RaftNodeMembershipTests {
    private let s4 = ServerID("s4")

    private func change(_ bench: inout NodeBench, _ change: MembershipChange) -> RaftError? {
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
        var bench = NodeBench.leader()
        expectNil(change(&bench, .addVoter(s4, address: "10.0.0.4:8300")))
        expectEqual(bench.summary(of: "send"), ["send entries s2", "send entries s3", "send entries s4"])
        expectEqual(bench.node.membership.latest.quorum, 3)

        bench.acknowledge(from: NodeBench.s2)
        expectEqual(bench.node.commitIndex, 2)

        bench.acknowledge(from: NodeBench.s3)
        expectEqual(bench.node.commitIndex, 3)
        expect(bench.node.canChangeMembership)
    }

    @Test func changes_areTakenOneAtATime() {
        var bench = NodeBench.leader()
        _ = change(&bench, .addNonvoter(s4, address: "10.0.0.4:8300"))
        expectEqual(change(&bench, .remove(s4)), .membershipChangeInProgress)
        bench.acknowledge(from: NodeBench.s2)
        expectNil(change(&bench, .remove(s4)))
    }

    @Test func change_waitsForAnEntryOfTheOwnTerm() {
        var bench = NodeBench.freshLeader()
        expectEqual(change(&bench, .remove(NodeBench.s3)), .membershipChangeInProgress)
    }

    @Test func nonvoter_getsTheLogButDoesNotCount() {
        var bench = NodeBench.leader()
        _ = change(&bench, .addNonvoter(s4, address: "10.0.0.4:8300"))
        bench.acknowledge(from: s4)
        expectEqual(bench.node.commitIndex, 2)
        bench.acknowledge(from: NodeBench.s2)
        expectEqual(bench.node.commitIndex, 3)
    }

    @Test func removedServer_getsTheChange_andNoFurtherMessages() {
        var bench = NodeBench.leader()
        _ = change(&bench, .remove(NodeBench.s3))
        expectEqual(bench.summary(of: "send entries s3").count, 1)
        expectEqual(bench.summary(of: "cancel heartbeat"), ["cancel heartbeat s3"])
        bench.acknowledge(from: NodeBench.s2)
        expectEqual(bench.node.commitIndex, 3)
    }

    @Test func leader_stepsDown_whenItsRemovalIsCommitted() {
        var bench = NodeBench.leader()
        _ = change(&bench, .remove(NodeBench.s1))
        bench.acknowledge(from: NodeBench.s2)
        expect(bench.node.isLeader)

        bench.acknowledge(from: NodeBench.s3)
        expectEqual(bench.summary(of: "apply"), ["apply 3...3"])
        expectEqual(bench.node.role, .follower)
    }

    @Test func loneServer_acceptsNewMembers() {
        var bench = NodeBench.leader(of: 1)
        expectNil(change(&bench, .addVoter(NodeBench.s2, address: "10.0.0.2:8300")))
        expectEqual(bench.node.commitIndex, 2)
        expectEqual(bench.summary(of: "set leaderLease").count, 1)

        bench.acknowledge(from: NodeBench.s2)
        expectEqual(bench.node.commitIndex, 3)
        expectNil(change(&bench, .remove(NodeBench.s2)))
        expectEqual(bench.node.commitIndex, 4)

        bench.give { node in _ = try? node.propose("x") }
        expectEqual(bench.summary, ["persist 5...5", "apply 5...5"])
    }
}
