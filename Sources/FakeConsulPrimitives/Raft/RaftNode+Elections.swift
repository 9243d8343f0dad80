// SPDX-License-Identifier: MIT

/// A server's support for pre-votes. With pre-votes, a partitioned server does not raise the term, so it does not
/// depose the leader when it reconnects.
package enum PreVote: Sendable {
    /// The server does not support pre-votes and closes the connection, so a candidate never gets its pre-vote.
    case unsupported
    /// The server responds to pre-votes, but starts its own elections without one.
    case respondOnly
    /// The server holds a pre-vote before each election, except during a leadership transfer.
    case enabled
}

extension RaftNode {
    mutating func heartbeatTimeoutFired() {
        guard role == .follower else { return }

        arm(.heartbeatTimeout, after: randomTimeout(timings.heartbeatTimeout))
        if let lastContact, now - lastContact < timings.heartbeatTimeout {
            return
        }

        setLeader(nil)
        if membership.latest.hasVote(id) {
            becomeCandidate(byTransfer: false)
        } else if !hasAbortedElection {
            hasAbortedElection = true
            report(.electionAborted)
        }
    }

    /// Handles the exit of the leader's process. The next election starts soon, without waiting for the heartbeat
    /// timeout.
    package mutating func leaderExited() {
        guard role == .follower, leader != nil else { return }
        lastContact = nil
        setLeader(nil)
        // Give the other followers time to detect it, and avoid having them all become candidates at the same time.
        let delay = random.duration(in: (timings.heartbeatTimeout / 60)..<(timings.heartbeatTimeout / 4))
        arm(.heartbeatTimeout, after: delay)
    }

    /// Starts an election for the next term, or the pre-vote for it.
    package mutating func becomeCandidate(byTransfer: Bool) {
        setLeader(nil)
        disarm(.heartbeatTimeout)
        role = .candidate
        isTransferCandidate = byTransfer
        isPreVoting = preVote == .enabled && !byTransfer && membership.latest.quorum > 1

        if !isPreVoting {
            setTerm(term + 1, votedFor: id)
        }

        effects.append(.became(.candidate, term: electionTerm))
        requestVotes()
    }

    private var electionTerm: Term { isPreVoting ? term + 1 : term }

    private mutating func requestVotes() {
        votes = [id]
        if votes.count >= membership.latest.quorum {
            return becomeLeader()
        }

        arm(.electionTimeout, after: randomTimeout(timings.electionTimeout))
        let request = VoteRequest(
            term: electionTerm,
            lastIndex: log.lastIndex,
            lastTerm: log.lastTerm,
            isTransfer: isTransferCandidate,
            isPreVote: isPreVoting
        )

        for server in membership.latest.servers where server.suffrage == .voter && server.id != id {
            effects.append(.send(.requestVote(request), to: server.id))
        }
    }

    /// Starts an election immediately if this node is the only voter. It wins without waiting for the heartbeat
    /// timeout.
    package mutating func campaignIfAlone() {
        guard role == .follower,
            membership.latest.hasVote(id),
            membership.latest.quorum == 1
        else {
            return
        }

        becomeCandidate(byTransfer: false)
    }

    /// Makes this server the only member, because all others are lost with their logs (Consul's `peers.json`).
    package mutating func recoverAlone(address: String) {
        let configuration = RaftConfiguration(servers: [RaftServer(suffrage: .voter, id: id, address: address)])
        becomeFollower(in: term + 1)
        let index = log.lastIndex + 1
        log.append(
            LogEntry(
                index: index,
                term: term,
                proposedAt: now,
                kind: .configuration(configuration)
            )
        )

        effects.append(.persistEntries(index...index))
        membership.appended(configuration, at: index)
        campaignIfAlone()
    }

    /// Resumes in the current term under a known leader, as if the node had never stopped.
    package mutating func resume(under leader: ServerID) {
        lastContact = now
        guard leader == id, membership.latest.hasVote(id) else { return setLeader(leader) }

        disarm(.heartbeatTimeout)
        becomeLeader()
        effects.removeAll {
            if case .became = $0 {
                true
            } else {
                false
            }
        }
    }

    mutating func received(_ reply: VoteReply, from voter: ServerID) {
        guard role == .candidate else { return }

        if reply.term > electionTerm {
            return becomeFollower(in: reply.term)
        }

        guard reply.isGranted,
            reply.isPreVote == isPreVoting,
            reply.term == electionTerm,
            !votes.contains(voter)
        else {
            return
        }

        votes.append(voter)
        guard votes.count >= membership.latest.quorum else { return }
        guard isPreVoting else { return becomeLeader() }

        report(.preVoteWon)
        isPreVoting = false
        setTerm(term + 1, votedFor: id)
        requestVotes()
    }

    mutating func received(_ request: VoteRequest, from candidate: ServerID) {
        if request.isPreVote, preVote == .unsupported {
            return
        }

        let isGranted = vote(on: request, of: candidate)
        if isGranted, !request.isPreVote {
            lastContact = now
        }

        let reply = VoteReply(
            term: isGranted ? request.term : term,
            isGranted: isGranted,
            isPreVote: request.isPreVote
        )

        effects.append(.send(.voteReply(reply), to: candidate))
    }

    private mutating func vote(on request: VoteRequest, of candidate: ServerID) -> Bool {
        let members = membership.latest
        // A server outside the configuration cannot disrupt the cluster, regardless of its term.
        if !members.servers.isEmpty, !members.contains(candidate) {
            report(.voteRejected(request, from: candidate, .notInConfiguration))
            return false
        }

        // Neither can a candidate while this node still knows another leader. The term does not change.
        if let leader, leader != candidate, !request.isTransfer {
            report(.voteRejected(request, from: candidate, .hasLeader(leader)))
            return false
        }
        if request.term < term {
            return false
        }
        if request.term > term, !request.isPreVote {
            becomeFollower(in: request.term)
        }

        // A former voter may keep starting elections. Adopting its term lets the cluster elect another leader.
        if !members.servers.isEmpty, !members.hasVote(candidate) {
            report(.voteRejected(request, from: candidate, .notVoter))
            return false
        }
        if !request.isPreVote, let votedFor {
            return votedFor == candidate
        }

        if request.lastTerm != log.lastTerm {
            if request.lastTerm < log.lastTerm {
                report(.voteRejected(request, from: candidate, .lastTermIsGreater(log.lastTerm)))
                return false
            }
        } else if request.lastIndex < log.lastIndex {
            report(.voteRejected(request, from: candidate, .lastIndexIsGreater(log.lastIndex)))
            return false
        }

        if request.isPreVote {
            return true
        }

        votedFor = candidate
        effects.append(.persistVote(term: term, votedFor: candidate))
        return true
    }

    mutating func setTerm(_ newTerm: Term, votedFor vote: ServerID?) {
        precondition(newTerm > term, "term \(newTerm) follows term \(term)")
        term = newTerm
        votedFor = vote
        effects.append(.persistVote(term: newTerm, votedFor: vote))
    }

    /// Sets the known leader, and ends quiescence with the previous one.
    mutating func setLeader(_ newLeader: ServerID?) {
        guard leader != newLeader else { return }
        endQuiescence()
        leader = newLeader
        effects.append(.leaderChanged(newLeader))
    }

    /// Becomes a follower in the current term or a later one. The leader is not known yet.
    package mutating func becomeFollower(in newTerm: Term) {
        let former = role
        if former == .leader {
            resign(verificationsFailWith: .leadershipLost)
        }

        setLeader(nil)
        if newTerm > term {
            setTerm(newTerm, votedFor: nil)
        }

        guard former != .follower else { return }

        role = .follower
        votes = []
        hasAbortedElection = false
        disarm(.electionTimeout)
        effects.append(.became(.follower, term: term))
        arm(.heartbeatTimeout, after: randomTimeout(timings.heartbeatTimeout))
    }
}
