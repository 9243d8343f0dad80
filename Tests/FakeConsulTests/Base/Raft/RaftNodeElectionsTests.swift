// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct RaftNodeElectionsTests {
    private func ask(
        _ bench: inout NodeBench,
        term: Term,
        lastIndex: LogIndex = 1,
        lastTerm: Term = 1,
        isTransfer: Bool = false,
        from candidate: ServerID = NodeBench.s3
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
        var bench = NodeBench.follower()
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
        var bench = NodeBench.follower()
        bench.advance(by: .milliseconds(999))
        bench.heartbeat()
        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary, ["set heartbeatTimeout"])
        expectEqual(bench.node.leader, NodeBench.s2)

        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary(of: "leader"), ["leader -"])
        expectEqual(bench.node.role, .candidate)
        expectLessThan(bench.now - Instant(nanoseconds: 0), .seconds(4))
    }

    @Test func heartbeatTimer_isNotResetByContact() {
        var bench = NodeBench.follower()
        let deadline = bench.node.deadlines[.heartbeatTimeout]
        bench.heartbeat()
        expectEqual(bench.node.deadlines[.heartbeatTimeout], deadline)
    }

    @Test func follower_startsNoElection_whenItHasNoVote() {
        var bench = NodeBench.follower(of: 3)
        bench.append(["x"])
        let change = LogEntry<String>(
            index: 3,
            term: 2,
            proposedAt: bench.now,
            kind: .configuration(try! NodeBench.configuration(3).applying(.demoteVoter(NodeBench.s1)))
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
            from: NodeBench.s2
        )

        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        expectEqual(bench.node.role, .follower)
        expectNil(bench.node.leader)
    }

    @Test func follower_startsNoElection_whenItKnowsNoCluster() {
        var bench = NodeBench()
        bench.give { node in node.start() }
        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary, ["set heartbeatTimeout"])
    }

    @Test func candidate_wins_withAMajority() {
        var bench = NodeBench.follower(of: 5)
        bench.fire(.heartbeatTimeout)
        let granted = RaftMessage<String>.voteReply(VoteReply(term: 2, isGranted: true))
        bench.receive(granted, from: NodeBench.s2)
        bench.receive(granted, from: NodeBench.s2)
        bench.receive(.voteReply(VoteReply(term: 2, isGranted: false)), from: NodeBench.s3)
        bench.receive(.voteReply(VoteReply(term: 1, isGranted: true)), from: ServerID("s4"))
        expectEqual(bench.node.role, .candidate)

        bench.receive(granted, from: ServerID("s5"))
        expectEqual(bench.node.role, .leader)
        expectEqual(bench.summary(of: "became"), ["became leader 2"])
    }

    @Test func candidate_retriesInTheNextTerm_whenTheElectionTimesOut() {
        var bench = NodeBench.follower()
        bench.fire(.heartbeatTimeout)
        let stood = bench.now
        bench.fire(.electionTimeout)
        expectAtLeast(bench.now - stood, .seconds(1))
        expectLessThan(bench.now - stood, .seconds(2))
        expectEqual(bench.summary(of: "became"), ["became candidate 3"])
    }

    @Test func candidate_follows_whenAVoterIsInALaterTerm() {
        var bench = NodeBench.follower()
        bench.fire(.heartbeatTimeout)
        bench.receive(.voteReply(VoteReply(term: 9, isGranted: false)), from: NodeBench.s2)
        expectEqual(
            bench.summary,
            [
                "persist term 9 vote -", "cancel electionTimeout", "became follower 9", "set heartbeatTimeout",
            ]
        )
    }

    @Test func candidate_follows_whenAnotherLeadsInItsTerm() {
        var bench = NodeBench.follower()
        bench.fire(.heartbeatTimeout)
        bench.heartbeat()
        expectEqual(bench.node.role, .follower)
        expectEqual(bench.node.leader, NodeBench.s2)
        expectEqual(bench.node.votedFor, NodeBench.s1)
    }

    @Test func vote_isGrantedOnceATerm() {
        var bench = NodeBench.follower()
        expectEqual(ask(&bench, term: 2), VoteReply(term: 2, isGranted: true))
        expectEqual(
            bench.summary,
            ["persist term 2 vote -", "persist term 2 vote s3", "send voteReply s3"]
        )
        expectEqual(bench.node.lastContact, bench.now)
        expectEqual(ask(&bench, term: 2)?.isGranted, true)
        expectEqual(ask(&bench, term: 2, from: NodeBench.s2)?.isGranted, false)
        expectEqual(ask(&bench, term: 3, from: NodeBench.s2)?.isGranted, true)
    }

    @Test func vote_isRejected_inAnOldTerm() {
        var bench = NodeBench.follower()
        bench.node.term = 5
        expectEqual(ask(&bench, term: 4), VoteReply(term: 5, isGranted: false))
    }

    /// "rejecting vote request since we have a leader": the term does not rise either.
    @Test func vote_isRejected_whileALeaderIsKnown() {
        var bench = NodeBench.follower()
        bench.heartbeat()
        expectEqual(ask(&bench, term: 7), VoteReply(term: 2, isGranted: false))
        expectEqual(ask(&bench, term: 7, from: NodeBench.s2)?.isGranted, true)
    }

    @Test func vote_isRejectedByALeader() {
        var bench = NodeBench.leader()
        expectEqual(ask(&bench, term: 7, lastIndex: 9, lastTerm: 2), VoteReply(term: 2, isGranted: false))
        expect(bench.node.isLeader)
    }

    @Test func vote_isGranted_duringALeadershipTransfer() {
        var bench = NodeBench.leader()
        expectEqual(ask(&bench, term: 3, lastIndex: 2, lastTerm: 2, isTransfer: true)?.isGranted, true)
        expectEqual(bench.node.role, .follower)
    }

    @Test func vote_isRejected_whenTheCandidateLagsBehind() {
        var bench = NodeBench.follower()
        bench.append(["a", "b"], term: 2)
        bench.fire(.heartbeatTimeout)
        bench.fire(.heartbeatTimeout)
        bench.receive(.voteReply(VoteReply(term: 10, isGranted: false)), from: NodeBench.s2)
        expectEqual(ask(&bench, term: 11, lastIndex: 9, lastTerm: 1)?.isGranted, false)
        expectEqual(
            ask(&bench, term: 12, lastIndex: 2, lastTerm: 2),
            VoteReply(term: 12, isGranted: false)
        )
        expectEqual(ask(&bench, term: 13, lastIndex: 3, lastTerm: 2)?.isGranted, true)
        expectEqual(ask(&bench, term: 14, lastIndex: 1, lastTerm: 3)?.isGranted, true)
    }

    // MARK: Pre-votes

    private func preVoter() -> NodeBench {
        var bench = NodeBench.follower()
        bench.node.preVote = .asks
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
            from: NodeBench.s2
        )
        expectEqual(bench.summary.first, "persist term 2 vote s1")

        // A late pre-vote reply does not count as a vote.
        bench.receive(
            .voteReply(VoteReply(term: 2, isGranted: true, isPreVote: true)),
            from: NodeBench.s3
        )
        expectEqual(bench.node.role, .candidate)

        bench.receive(.voteReply(VoteReply(term: 2, isGranted: true)), from: NodeBench.s3)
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
        bench.receive(.requestVote(preVote), from: NodeBench.s3)
        expectEqual(bench.voteReply, VoteReply(term: 9, isGranted: true, isPreVote: true))
        expectEqual(bench.node.term, 1)
        expectNil(bench.node.votedFor)

        bench.heartbeat()
        bench.receive(.requestVote(preVote), from: NodeBench.s3)
        expectEqual(bench.voteReply?.isGranted, false)

        // An older release does not support pre-votes, and closes the connection.
        bench.node.preVote = .unknown
        bench.receive(.requestVote(preVote), from: NodeBench.s3)
        expectEqual(bench.voteReply, nil)
    }

    @Test func leadershipTransfer_needsNoPreVote() {
        var bench = preVoter()
        bench.heartbeat()
        bench.receive(.timeoutNow(term: 2), from: NodeBench.s2)
        expectEqual(bench.summary(of: "send requestVote").count, 2)
    }

    @Test func vote_isRejected_forUnknownServers() {
        var bench = NodeBench.follower()
        let reply = ask(&bench, term: 9, lastIndex: 9, lastTerm: 9, from: ServerID("x"))
        expectEqual(reply, VoteReply(term: 1, isGranted: false))
    }
}
