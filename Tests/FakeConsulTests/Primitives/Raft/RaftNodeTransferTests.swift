// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeTransferTests {
    private func transfer(_ bench: inout NodeHarness, to target: ServerID? = nil) -> RaftError? {
        var refusal: RaftError?
        bench.give { node in
            do throws(RaftError) {
                try node.transferLeadership(to: target)
            } catch {
                refusal = error
            }
        }

        return refusal
    }

    @Test func target_getsTimeoutNow_whenItsLogIsComplete() {
        var bench = NodeHarness.leader()
        expectNil(transfer(&bench))
        expectEqual(bench.summary, ["set leadershipTransfer", "send timeoutNow s2"])
        bench.receive(.timeoutNowReply(term: 2), from: NodeHarness.s2)
        expectEqual(bench.summary, ["cancel leadershipTransfer", "transferred: ok"])
    }

    @Test func target_isBroughtUpToDateFirst() {
        var bench = NodeHarness.leader()
        bench.give { node in _ = try? node.propose("x") }
        expectNil(transfer(&bench, to: NodeHarness.s3))
        expect(bench.summary(of: "send timeoutNow").isEmpty)
        bench.acknowledge(from: NodeHarness.s3)
        expectEqual(bench.summary(of: "send timeoutNow"), ["send timeoutNow s3"])
    }

    @Test func proposalsAndTransfers_areRejected_duringATransfer() {
        var bench = NodeHarness.leader()
        _ = transfer(&bench)
        expectEqual(transfer(&bench), .leadershipTransferInProgress)
        #expect(throws: RaftError("leadership transfer in progress")) { try bench.node.propose("x") }
        #expect(throws: RaftError("leadership transfer in progress")) {
            try bench.node.changeMembership(.remove(NodeHarness.s2))
        }
    }

    @Test func transfer_timesOut() {
        var bench = NodeHarness.leader()
        _ = transfer(&bench)
        bench.fire(.leadershipTransfer)
        expectEqual(bench.summary, ["transferred: leadership transfer timeout"])
        expect(bench.node.isLeader)
    }

    @Test func transfer_fails_whenTheTargetRefuses() {
        var bench = NodeHarness.leader()
        _ = transfer(&bench)
        bench.give { node in node.sendFailed(.timeoutNow(term: 2), to: NodeHarness.s2, reason: "EOF") }
        expectEqual(
            bench.summary(of: "transferred"),
            ["transferred: failed to make TimeoutNow RPC to s2: EOF"]
        )
    }

    @Test func transfer_succeeds_whenLeadershipIsGone() {
        var bench = NodeHarness.leader()
        _ = transfer(&bench)
        let request = VoteRequest(term: 3, lastIndex: 2, lastTerm: 2, isTransfer: true)
        bench.receive(.requestVote(request), from: NodeHarness.s2)
        expectEqual(bench.summary(of: "transferred"), ["transferred: ok"])
        expectEqual(bench.voteReply?.isGranted, true)
    }

    @Test func transfer_needsATarget() {
        var bench = NodeHarness.leader()
        expectEqual(transfer(&bench, to: NodeHarness.s1)?.message, "cannot transfer leadership to itself")
        expectEqual(transfer(&bench, to: ServerID("x"))?.message, "cannot find replication state for x")

        var lone = NodeHarness.leader(of: 1)
        expectEqual(transfer(&lone)?.message, "cannot find peer")

        var follower = NodeHarness.follower()
        expectEqual(transfer(&follower), .notLeader)
    }

    @Test func target_startsAnElectionImmediately() {
        var bench = NodeHarness.follower()
        bench.heartbeat()
        bench.receive(.timeoutNow(term: 2), from: NodeHarness.s2)
        expectEqual(bench.summary.first, "send timeoutNowReply s2")
        expectEqual(bench.summary(of: "became"), ["became candidate 3"])
        expect(bench.node.isTransferCandidate)
    }

    @Test func target_ignoresACallOfAnOlderTerm() {
        var bench = NodeHarness.follower()
        bench.heartbeat(term: 5)
        bench.receive(.timeoutNow(term: 2), from: NodeHarness.s3)
        expectEqual(bench.summary, ["send timeoutNowReply s3"])
    }
}
