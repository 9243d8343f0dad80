// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeLeadingTests {
    @Test func newLeader_appendsANoopAndSendsIt() {
        let bench = NodeHarness.freshLeader()
        expectEqual(
            bench.summary,
            [
                "cancel electionTimeout", "became leader 2", "leader s1", "set heartbeat s2", "set heartbeat s3",
                "persist 2...2", "send entries s2", "set replication s2", "send entries s3", "set replication s3",
                "set leaderLease",
            ]
        )
        expectEqual(bench.node.commitIndex, 0)
    }

    @Test func commit_needsAQuorum() {
        var bench = NodeHarness.freshLeader(of: 5)
        bench.acknowledge(from: NodeHarness.s2)
        expect(bench.summary(of: "apply").isEmpty)
        bench.acknowledge(from: NodeHarness.s3)
        expectEqual(bench.summary(of: "apply"), ["apply 1...2"])
    }

    /// Raft §5.4.2: entries of earlier terms are committed only together with one of the leader's own.
    @Test func commit_needsAnEntryOfTheOwnTerm() {
        var bench = NodeHarness.follower()
        bench.append(["old"])
        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        bench.receive(.voteReply(VoteReply(term: 3, isGranted: true)), from: NodeHarness.s2)
        expect(bench.node.isLeader)

        bench.acknowledge(from: NodeHarness.s2, upTo: 2)
        expectEqual(bench.node.commitIndex, 0)

        bench.acknowledge(from: NodeHarness.s2, upTo: 3)
        expectEqual(bench.node.commitIndex, 3)
    }

    @Test func lease_isRenewed_whileAQuorumResponds() {
        var bench = NodeHarness.leader()
        let before = bench.now
        bench.advance(by: .milliseconds(400))
        bench.acknowledgeHeartbeat(from: NodeHarness.s2)
        bench.acknowledgeHeartbeat(from: NodeHarness.s3)
        bench.fire(.leaderLease)
        expectEqual(bench.now - before, .milliseconds(500))
        expect(bench.node.isLeader)

        // The timer fires again one lease timeout after their last contact.
        expectEqual(bench.node.deadlines[.leaderLease], before + .milliseconds(900))
    }

    @Test func leader_stepsDown_whenTheLeaseExpires() {
        var bench = NodeHarness.leader()
        bench.give { node in _ = try? node.propose("x") }
        bench.fire(.leaderLease)
        expect(bench.node.isLeader)

        bench.fire(.leaderLease)
        expectEqual(bench.node.role, .follower)
        expectEqual(bench.summary(of: "fail"), ["fail 3...3: leadership lost while committing log"])
        expectEqual(bench.summary(of: "leader"), ["leader -"])
        expectEqual(bench.summary(of: "became"), ["became follower 2"])
        expectEqual(bench.node.term, 2)

        // A lone former leader counts its last contact from here.
        expectEqual(bench.node.timeSinceLastContact(at: bench.now + .seconds(3)), .seconds(3))
    }

    @Test func leader_stepsDown_whenAFollowerIsInALaterTerm() {
        var bench = NodeHarness.leader()
        bench.acknowledgeHeartbeat(from: NodeHarness.s2, term: 8)
        expectEqual(bench.node.role, .follower)
        expectEqual(bench.node.term, 2)
    }

    @Test func leader_leavesNoTimerBehind() {
        var bench = NodeHarness.freshLeader()
        bench.heartbeat(term: 3)
        expectEqual(
            Set(bench.summary(of: "cancel")),
            [
                "cancel leaderLease", "cancel heartbeat s2", "cancel heartbeat s3", "cancel replication s2",
                "cancel replication s3",
            ]
        )
        expectEqual(bench.summary(of: "set"), ["set heartbeatTimeout"])
    }
}
