// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeElectionsTests {
    private func requestVote(
        _ bench: inout NodeHarness,
        term: Term,
        lastIndex: LogIndex = 1,
        lastTerm: Term = 1,
        isTransfer: Bool = false,
        from candidate: ServerID = NodeHarness.s3
    ) -> VoteReply? {
        let request = VoteRequest(
            term: term,
            lastIndex: lastIndex,
            lastTerm: lastTerm,
            isTransfer: isTransfer
        )

        bench.receive(.requestVote(request), from: candidate)
        return bench.voteReply
    }

    @Test func follower_startsAnElection_whenItHasNoLeader() {
        var bench = NodeHarness.follower()
        bench.fire(.heartbeatTimeout)
        expectEqual(
            bench.summary,
            [
                "set heartbeatTimeout",
                "cancel heartbeatTimeout",
                "persist term 2 vote s1",
                "became candidate 2",
                "set electionTimeout",
                "send requestVote s2",
                "send requestVote s3",
            ]
        )
    }

    @Test func follower_waitsForTheNextFiring_whenItHeardFromItsLeader() {
        var bench = NodeHarness.follower()
        bench.advance(by: .milliseconds(999))
        bench.heartbeat()
        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary, ["set heartbeatTimeout"])
        expectEqual(bench.node.leader, NodeHarness.s2)

        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary(of: "leader"), ["leader -"])
        expectEqual(bench.node.role, .candidate)
        expectLessThan(bench.now - Instant(nanoseconds: 0), .seconds(4))
    }

    @Test func heartbeatTimer_isNotResetByContact() {
        var bench = NodeHarness.follower()
        let deadline = bench.node.deadlines[.heartbeatTimeout]
        bench.heartbeat()
        expectEqual(bench.node.deadlines[.heartbeatTimeout], deadline)
    }

    @Test func follower_startsNoElection_whenItHasNoVote() {
        var bench = NodeHarness.follower(of: 3)
        bench.append(["x"])
        let change = LogEntry<String>(
            index: 3,
            term: 2,
            proposedAt: bench.now,
            kind: .configuration(try! NodeHarness.configuration(3).applying(.demoteVoter(NodeHarness.s1)))
        )

        bench.receive(
            .appendEntries(
                AppendEntries(
                    term: 2,
                    sequence: 2,
                    isHeartbeat: false,
                    previousIndex: 2,
                    previousTerm: 2,
                    entries: [change],
                    commitIndex: 3
                )
            ),
            from: NodeHarness.s2
        )

        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        expectEqual(bench.node.role, .follower)
        expectNil(bench.node.leader)
    }

    @Test func follower_startsNoElection_whenItKnowsNoCluster() {
        var bench = NodeHarness()
        bench.give { node in node.start() }
        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary, ["set heartbeatTimeout"])
    }

    @Test func candidate_wins_withAMajority() {
        var bench = NodeHarness.follower(of: 5)
        bench.fire(.heartbeatTimeout)
        let granted = RaftMessage<String>.voteReply(VoteReply(term: 2, isGranted: true))
        bench.receive(granted, from: NodeHarness.s2)
        bench.receive(granted, from: NodeHarness.s2)
        bench.receive(.voteReply(VoteReply(term: 2, isGranted: false)), from: NodeHarness.s3)
        bench.receive(.voteReply(VoteReply(term: 1, isGranted: true)), from: ServerID("s4"))
        expectEqual(bench.node.role, .candidate)

        bench.receive(granted, from: ServerID("s5"))
        expectEqual(bench.node.role, .leader)
        expectEqual(bench.summary(of: "became"), ["became leader 2"])
    }

    @Test func candidate_retriesInTheNextTerm_whenTheElectionTimesOut() {
        var bench = NodeHarness.follower()
        bench.fire(.heartbeatTimeout)
        let electionStarted = bench.now
        bench.fire(.electionTimeout)
        expectAtLeast(bench.now - electionStarted, .seconds(1))
        expectLessThan(bench.now - electionStarted, .seconds(2))
        expectEqual(bench.summary(of: "became"), ["became candidate 3"])
    }

    @Test func candidate_follows_whenAVoterIsInALaterTerm() {
        var bench = NodeHarness.follower()
        bench.fire(.heartbeatTimeout)
        bench.receive(.voteReply(VoteReply(term: 9, isGranted: false)), from: NodeHarness.s2)
        expectEqual(
            bench.summary,
            [
                "persist term 9 vote -", "cancel electionTimeout", "became follower 9", "set heartbeatTimeout",
            ]
        )
    }

    @Test func candidate_follows_whenAnotherLeadsInItsTerm() {
        var bench = NodeHarness.follower()
        bench.fire(.heartbeatTimeout)
        bench.heartbeat()
        expectEqual(bench.node.role, .follower)
        expectEqual(bench.node.leader, NodeHarness.s2)
        expectEqual(bench.node.votedFor, NodeHarness.s1)
    }

    @Test func vote_isGrantedOnceATerm() {
        var bench = NodeHarness.follower()
        expectEqual(requestVote(&bench, term: 2), VoteReply(term: 2, isGranted: true))
        expectEqual(
            bench.summary,
            ["persist term 2 vote -", "persist term 2 vote s3", "send voteReply s3"]
        )
        expectEqual(bench.node.lastContact, bench.now)
        expectEqual(requestVote(&bench, term: 2)?.isGranted, true)
        expectEqual(requestVote(&bench, term: 2, from: NodeHarness.s2)?.isGranted, false)
        expectEqual(requestVote(&bench, term: 3, from: NodeHarness.s2)?.isGranted, true)
    }

    @Test func vote_isRejected_inAnOldTerm() {
        var bench = NodeHarness.follower()
        bench.node.term = 5
        expectEqual(requestVote(&bench, term: 4), VoteReply(term: 5, isGranted: false))
    }

    /// "rejecting vote request since we have a leader": the term does not rise either.
    @Test func vote_isRejected_whileALeaderIsKnown() {
        var bench = NodeHarness.follower()
        bench.heartbeat()
        expectEqual(requestVote(&bench, term: 7), VoteReply(term: 2, isGranted: false))
        expectEqual(requestVote(&bench, term: 7, from: NodeHarness.s2)?.isGranted, true)
    }

    @Test func vote_isRejectedByALeader() {
        var bench = NodeHarness.leader()
        expectEqual(requestVote(&bench, term: 7, lastIndex: 9, lastTerm: 2), VoteReply(term: 2, isGranted: false))
        expect(bench.node.isLeader)
    }

    @Test func vote_isGranted_duringALeadershipTransfer() {
        var bench = NodeHarness.leader()
        expectEqual(requestVote(&bench, term: 3, lastIndex: 2, lastTerm: 2, isTransfer: true)?.isGranted, true)
        expectEqual(bench.node.role, .follower)
    }

    @Test func vote_isRejected_whenTheCandidateLagsBehind() {
        var bench = NodeHarness.follower()
        bench.append(["a", "b"], term: 2)
        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        bench.receive(.voteReply(VoteReply(term: 10, isGranted: false)), from: NodeHarness.s2)
        expectEqual(requestVote(&bench, term: 11, lastIndex: 9, lastTerm: 1)?.isGranted, false)
        expectEqual(
            requestVote(&bench, term: 12, lastIndex: 2, lastTerm: 2),
            VoteReply(term: 12, isGranted: false)
        )
        expectEqual(requestVote(&bench, term: 13, lastIndex: 3, lastTerm: 2)?.isGranted, true)
        expectEqual(requestVote(&bench, term: 14, lastIndex: 1, lastTerm: 3)?.isGranted, true)
    }

    // MARK: Pre-votes

    private func preVoter() -> NodeHarness {
        var bench = NodeHarness.follower()
        bench.node.preVote = .enabled
        return bench
    }

    private let preVote = VoteRequest(
        term: 9,
        lastIndex: 1,
        lastTerm: 1,
        isTransfer: false,
        isPreVote: true
    )

    @Test func preVote_comesFirst_andStartsTheElectionIfItIsWon() {
        var bench = preVoter()
        bench.fire(.heartbeatTimeout)
        expectEqual(
            bench.summary.suffix(4),
            ["became candidate 2", "set electionTimeout", "send preVote s2", "send preVote s3"]
        )
        expectEqual(bench.node.term, 1)

        bench.receive(
            .voteReply(VoteReply(term: 2, isGranted: true, isPreVote: true)),
            from: NodeHarness.s2
        )
        expectEqual(bench.summary.first, "persist term 2 vote s1")

        // A late pre-vote reply does not count as a vote.
        bench.receive(
            .voteReply(VoteReply(term: 2, isGranted: true, isPreVote: true)),
            from: NodeHarness.s3
        )
        expectEqual(bench.node.role, .candidate)

        bench.receive(.voteReply(VoteReply(term: 2, isGranted: true)), from: NodeHarness.s3)
        expectEqual(bench.node.role, .leader)
    }

    @Test func preVote_isRepeatedInTheSameTerm_andEndsWithALeader() {
        var bench = preVoter()
        bench.fire(.heartbeatTimeout)

        for _ in 0..<5 {
            bench.fire(.electionTimeout)
        }

        expectEqual(bench.node.term, 1)
        bench.heartbeat(term: 1)
        expectEqual(bench.node.role, .follower)
    }

    @Test func preVote_getsAReply_withoutAVote() {
        var bench = preVoter()
        bench.receive(.requestVote(preVote), from: NodeHarness.s3)
        expectEqual(bench.voteReply, VoteReply(term: 9, isGranted: true, isPreVote: true))
        expectEqual(bench.node.term, 1)
        expectNil(bench.node.votedFor)

        bench.heartbeat()
        bench.receive(.requestVote(preVote), from: NodeHarness.s3)
        expectEqual(bench.voteReply?.isGranted, false)

        // An older release does not support pre-votes, and closes the connection.
        bench.node.preVote = .unsupported
        bench.receive(.requestVote(preVote), from: NodeHarness.s3)
        expectEqual(bench.voteReply, nil)
    }

    @Test func leadershipTransfer_needsNoPreVote() {
        var bench = preVoter()
        bench.heartbeat()
        bench.receive(.timeoutNow(term: 2), from: NodeHarness.s2)
        expectEqual(bench.summary(of: "send requestVote").count, 2)
    }

    @Test func vote_isRejected_forUnknownServers() {
        var bench = NodeHarness.follower()
        let reply = requestVote(&bench, term: 9, lastIndex: 9, lastTerm: 9, from: ServerID("x"))
        expectEqual(reply, VoteReply(term: 1, isGranted: false))
    }
}
