// SPDX-License-Identifier: MIT

/// How a server takes part in pre-votes. With them, a server that was cut off does not raise the term, and so does not
/// unseat the leader when it returns.
enum PreVote: Sendable {
    /// It does not know them and closes the connection, so nobody who asks can win with its vote.
    case unknown
    /// It answers others, but starts its own elections without asking.
    case answers
    /// It asks before it starts an election, unless the leader told it to take over.
    case asks
}

extension RaftNode {
    mutating func heartbeatTimeoutFired() {
        guard role == .follower else { return }

        arm(.heartbeatTimeout, after: spread(timings.heartbeatTimeout))
        if let lastContact, now - lastContact < timings.heartbeatTimeout {
            return
        }

        setLeader(nil)
        if membership.latest.hasVote(id) {
            becomeCandidate(byTransfer: false)
        }
    }

    /// Notes that the leader's process has ended. The next election starts soon, without waiting for the heartbeat
    /// timeout.
    mutating func leaderEnded() {
        guard role == .follower, leader != nil else { return }
        lastContact = nil
        setLeader(nil)
        // The others have to notice it, too, and should not all stand at once.
        let delay = random.duration(in: (timings.heartbeatTimeout / 60)..<(timings.heartbeatTimeout / 4))
        arm(.heartbeatTimeout, after: delay)
    }

    /// Starts an election in the next term, or the pre-vote about it.
    mutating func becomeCandidate(byTransfer: Bool) {
        setLeader(nil)
        disarm(.heartbeatTimeout)
        role = .candidate
        isTransferCandidate = byTransfer
        isPreVoting = preVote == .asks && !byTransfer && membership.latest.quorum > 1

        if !isPreVoting {
            setTerm(term + 1, votedFor: id)
        }

        effects.append(.became(.candidate, term: electionTerm))
        askForVotes()
    }

    private var electionTerm: Term { isPreVoting ? term + 1 : term }

    private mutating func askForVotes() {
        votes = [id]
        if votes.count >= membership.latest.quorum {
            return becomeLeader()
        }

        arm(.electionTimeout, after: spread(timings.electionTimeout))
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

    /// Lets the only voter start an election at once. It wins without waiting to see whether there is a leader.
    mutating func standIfAlone() {
        guard role == .follower,
            membership.latest.hasVote(id),
            membership.latest.quorum == 1
        else {
            return
        }

        becomeCandidate(byTransfer: false)
    }

    /// Makes this server the only member, because all others are lost with their logs (Consul's `peers.json`).
    mutating func recoverAlone(address: String) {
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
        standIfAlone()
    }

    /// Goes on in the present term under a known leader, as if the node had never stopped.
    mutating func resume(under leader: ServerID) {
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

        isPreVoting = false
        setTerm(term + 1, votedFor: id)
        askForVotes()
    }

    mutating func received(_ request: VoteRequest, from candidate: ServerID) {
        if request.isPreVote, preVote == .unknown {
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
        // A server outside the configuration cannot disturb it, whatever its term.
        if !members.servers.isEmpty, !members.contains(candidate) {
            return false
        }

        // Nor can a server that has lost a leader that this node still knows. The term does not change.
        if let leader, leader != candidate, !request.isTransfer {
            return false
        }
        if request.term < term {
            return false
        }
        if request.term > term, !request.isPreVote {
            becomeFollower(in: request.term)
        }

        // A former voter may keep standing for election. Adopting its term lets the cluster elect another leader.
        if !members.servers.isEmpty, !members.hasVote(candidate) {
            return false
        }
        if !request.isPreVote, let votedFor {
            return votedFor == candidate
        }

        if request.lastTerm != log.lastTerm {
            if request.lastTerm < log.lastTerm {
                return false
            }
        } else if request.lastIndex < log.lastIndex {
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
        term = newTerm
        votedFor = vote
        effects.append(.persistVote(term: newTerm, votedFor: vote))
    }

    /// Sets the known leader. A follower that was resting with another leader wakes.
    mutating func setLeader(_ newLeader: ServerID?) {
        guard leader != newLeader else { return }
        endRest()
        leader = newLeader
        effects.append(.leaderChanged(newLeader))
    }

    /// Becomes a follower in the current term or a later one. The leader is not known yet.
    mutating func becomeFollower(in newTerm: Term) {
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
        disarm(.electionTimeout)
        effects.append(.became(.follower, term: term))
        arm(.heartbeatTimeout, after: spread(timings.heartbeatTimeout))
    }
}
