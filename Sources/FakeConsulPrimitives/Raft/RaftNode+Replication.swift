// SPDX-License-Identifier: MIT

extension RaftNode {
    /// Sends new entries to all followers that can accept them now.
    mutating func replicateToAll() {
        for position in followers.indices {
            let follower = followers[position]
            if follower.failures == 0, follower.isPipelining || !follower.isAwaitingReply {
                replicate(to: position)
            } else {
                armReplicationIfNeeded(position)
            }
        }
    }

    /// Sends the commit index now, and not after the commit timeout. Only a leader does anything.
    package mutating func announceCommit() {
        if role == .leader, followers.contains(where: { $0.lags(behind: log.lastIndex, committed: commitIndex) }) {
            replicateToAll()
        }
    }

    /// Sends a follower the commit index and the entries that it lacks, or a snapshot if those entries were compacted.
    mutating func replicate(to position: Int) {
        let follower = followers[position]
        sequence += 1
        followers[position].isAwaitingReply = true
        defer { armReplicationIfNeeded(position) }
        guard follower.next >= log.firstIndex, let previousTerm = log.term(at: follower.next - 1) else {
            return sendSnapshot(to: position)
        }

        let last = min(log.lastIndex, follower.next + timings.maxAppendEntries - 1)
        let request = AppendEntries<Command>(
            term: term,
            sequence: sequence,
            isHeartbeat: false,
            previousIndex: follower.next - 1,
            previousTerm: previousTerm,
            entries: follower.next <= last ? Array(log[follower.next...last]) : [],
            commitIndex: commitIndex
        )

        if follower.isPipelining {
            followers[position].next = last + 1
        }

        effects.append(.send(.appendEntries(request), to: follower.id))
    }

    /// Schedules the next message to a follower that lags behind.
    mutating func armReplicationIfNeeded(_ position: Int) {
        let follower = followers[position]
        guard follower.lags(behind: log.lastIndex, committed: commitIndex),
            deadlines[.replication(to: follower.id)] == nil
        else {
            return
        }

        // Back off while there are no replies. Replication resumes as soon as the follower responds again.
        var base = timings.commitTimeout
        if follower.missedReplies > 0 {
            base = min(
                base * (1 << min(follower.missedReplies, 10)),
                max(timings.heartbeatTimeout / 2, base)
            )
        }

        let delay = randomTimeout(base)
        arm(.replication(to: follower.id), after: delay + RaftTimings.backoff(after: follower.failures))
    }

    mutating func replicationFired(to target: ServerID) {
        guard isLeader, let position = position(of: target) else { return }
        guard followers[position].lags(behind: log.lastIndex, committed: commitIndex) else { return }
        if followers[position].isAwaitingReply {
            followers[position].missedReplies += 1
        }
        replicate(to: position)
    }

    mutating func heartbeatFired(to target: ServerID) {
        guard isLeader else { return }
        // The lease timer doesn't run while a quorum is quiescent.
        reportSilentFollowers()
        sendHeartbeat(to: target)
        arm(.heartbeat(to: target), after: randomTimeout(timings.heartbeatInterval))
    }

    mutating func sendHeartbeat(to target: ServerID) {
        sequence += 1
        let request = AppendEntries<Command>(
            term: term,
            sequence: sequence,
            isHeartbeat: true,
            previousIndex: 0,
            previousTerm: 0,
            entries: [],
            commitIndex: 0
        )

        effects.append(.send(.appendEntries(request), to: target))
    }

    /// Handles a failed request to a follower. Backs off, and restarts after the last entry that the follower is
    /// known to hold.
    mutating func appendFailed(to target: ServerID, isHeartbeat: Bool) {
        guard let position = position(of: target) else { return }

        if isHeartbeat {
            followers[position].heartbeatFailures += 1
            let delay = RaftTimings.backoff(
                after: followers[position].heartbeatFailures,
                atMost: timings.heartbeatTimeout / 2
            )
            arm(.heartbeat(to: target), after: delay + randomTimeout(timings.heartbeatInterval))
        } else if followers[position].isAwaitingReply {
            // If several messages were in transit, count only one failure.
            followers[position].failures += 1
            followers[position].isAwaitingReply = false

            if followers[position].isPipelining {
                followers[position].next = followers[position].match + 1
            }

            stopPipelining(position)
            disarm(.replication(to: target))
            armReplicationIfNeeded(position)
        }
    }

    mutating func received(_ reply: AppendReply, from sender: ServerID) {
        guard let position = recordContact(from: sender, in: reply.term) else { return }
        // The commit index may decrease: a restarted server still has its log, but has to relearn what is committed.
        followers[position].knownCommit = reply.commitIndex

        if reply.isAccepted {
            followers[position].acknowledged = max(followers[position].acknowledged, reply.sequence)
        }

        if reply.isHeartbeat {
            followers[position].heartbeatFailures = 0
            if followers[position].missedReplies > 0 {
                resume(position)
            }
            armReplicationIfNeeded(position)
        } else if reply.isAccepted {
            accepted(position, upTo: reply.index)
        } else {
            rejected(position, reply)
        }

        settleVerifications()
    }

    mutating func received(_ reply: SnapshotReply, from sender: ServerID) {
        guard let position = recordContact(from: sender, in: reply.term) else { return }
        guard reply.isInstalled else { return }
        followers[position].acknowledged = max(followers[position].acknowledged, reply.sequence)
        followers[position].knownCommit = max(followers[position].knownCommit, reply.index)
        accepted(position, upTo: reply.index)
        settleVerifications()
    }

    /// Records a contact and returns the follower's position. Returns nil if the reply is from an earlier term, or if
    /// its later term makes the leader step down.
    private mutating func recordContact(from sender: ServerID, in replyTerm: Term) -> Int? {
        guard isLeader else { return nil }

        if replyTerm > term {
            report(.newerTerm(at: sender))
            stepDown(verificationsFailWith: .notLeader)
            return nil
        }

        guard replyTerm == term, let position = position(of: sender) else { return nil }

        followers[position].lastContact = now
        return position
    }

    /// Handles a follower's confirmation that its log agrees up to the index.
    private mutating func accepted(_ position: Int, upTo index: LogIndex) {
        let target = followers[position].id
        if !followers[position].isPipelining {
            report(.pipelineStarted(target))
        }

        followers[position].isAwaitingReply = false
        followers[position].isPipelining = true
        followers[position].failures = 0
        followers[position].missedReplies = 0
        followers[position].match = max(followers[position].match, min(index, log.lastIndex))
        followers[position].next = max(followers[position].next, followers[position].match + 1)
        continueTransfer(to: target)

        if followers[position].next <= log.lastIndex {
            replicate(to: position)
        }

        advanceCommit()
    }

    /// Handles a rejection because the logs differ. Tries again one entry earlier, or at the end of the follower's log.
    private mutating func rejected(_ position: Int, _ reply: AppendReply) {
        // A server that returns without its data no longer has the entries that it has acknowledged.
        if reply.sequence > followers[position].acknowledged, reply.lastIndex < followers[position].match {
            followers[position].match = 0
        }

        let follower = followers[position]
        // If several messages were in transit, only the first rejection counts. The others follow from it.
        guard follower.isPipelining || reply.index == follower.next - 1,
            reply.index > follower.match
        else {
            return
        }

        stopPipelining(position)
        followers[position].missedReplies = 0
        followers[position].next = max(min(reply.index, reply.lastIndex + 1), follower.match + 1)
        report(.entriesRejected(by: follower.id, next: followers[position].next))
        replicate(to: position)
    }

    mutating func stopPipelining(_ position: Int) {
        guard followers[position].isPipelining else { return }
        followers[position].isPipelining = false
        report(.pipelineAborted(followers[position].id))
    }

    /// Resumes replication to a follower that responds again. The messages sent in the meantime are lost, so there is
    /// no need to wait for the timer.
    private mutating func resume(_ position: Int) {
        followers[position].missedReplies = 0
        if followers[position].lags(behind: log.lastIndex, committed: commitIndex) {
            disarm(.replication(to: followers[position].id))
            replicate(to: position)
        }
    }
}

/// A leader's record of how far one other member has replicated the log.
package struct FollowerProgress: Sendable {
    package let id: ServerID
    package var hasVote: Bool

    /// The next entry to send. While pipelining it runs ahead of what is acknowledged.
    var next: LogIndex
    /// The last index up to which the follower's log agrees with the leader's.
    package var match: LogIndex = 0
    /// The commit index that the follower last reported.
    var knownCommit: LogIndex = 0

    /// True if entries are sent without waiting for earlier replies. Otherwise, one message is sent at a time.
    package var isPipelining = false
    /// True while the leader is waiting for the reply to a message other than a heartbeat.
    var isAwaitingReply = false
    /// The number of consecutive times that sending entries has failed.
    var failures = 0
    package var heartbeatFailures = 0
    /// The number of consecutive times that the replication timer fired without a reply to the previous message.
    var missedReplies = 0

    package var lastContact: Instant
    /// The earliest time for the next `RaftEvent.noContact`.
    var nextReport: Instant?
    /// The highest sequence number that the follower has accepted.
    var acknowledged: UInt64 = 0
    /// True while heartbeats are implied; see `RaftNode.quiesce(with:)`.
    package var isQuiescent = false

    init(_ server: RaftServer, next: LogIndex, at now: Instant) {
        id = server.id
        hasVote = server.suffrage == .voter
        self.next = next
        lastContact = now
    }

    func lags(behind lastIndex: LogIndex, committed: LogIndex) -> Bool {
        match < lastIndex || knownCommit < committed
    }
}
