// SPDX-License-Identifier: MIT

package struct PendingVerification: Sendable {
    let id: VerificationID
    /// A reply counts only if its sequence number is higher.
    let after: UInt64
}

extension RaftNode {
    /// Appends a command, which is applied when a quorum holds it. Either `RaftEffect.apply` or `failProposals` will
    /// cover its index.
    ///
    /// Register the caller under the returned index before performing the effects, because a single-server cluster
    /// applies the command immediately.
    @discardableResult
    package mutating func propose(_ command: Command) throws(RaftError) -> LogIndex {
        try checkProposals()
        try checkDisk()
        append(.command(command))
        return log.lastIndex
    }

    /// Appends several commands as one batch.
    @discardableResult
    package mutating func propose(contentsOf commands: [Command]) throws(RaftError) -> ClosedRange<LogIndex>? {
        try checkProposals()
        guard !commands.isEmpty else { return nil }

        try checkDisk()
        let first = log.lastIndex + 1
        for command in commands {
            let index = log.lastIndex + 1
            log.append(
                LogEntry(
                    index: index,
                    term: term,
                    proposedAt: now,
                    kind: .command(command)
                )
            )
        }

        appended(from: first)
        return first...log.lastIndex
    }

    /// Appends an entry without a command. Once it is applied, all earlier proposals have been applied, too.
    @discardableResult
    package mutating func proposeBarrier() throws(RaftError) -> LogIndex {
        try checkProposals()
        try checkDisk()
        append(.barrier)
        return log.lastIndex
    }

    /// Asks the followers whether this node is still the leader. `RaftEffect.leaderVerified` or `leaderNotVerified`
    /// reports the result.
    package mutating func verifyLeader() throws(RaftError) -> VerificationID {
        guard isLeader else { throw .notLeader }

        lastVerification += 1
        let request = VerificationID(number: lastVerification)
        verifications.append(PendingVerification(id: request, after: sequence))
        settleVerifications()

        if !verifications.isEmpty {
            for follower in followers where follower.hasVote {
                sendHeartbeat(to: follower.id)
            }
        }

        return request
    }

    /// Steps down and throws if the log cannot be written, like hashicorp/raft's `dispatchLogs`.
    mutating func checkDisk() throws(RaftError) {
        guard let diskFailure else { return }
        report(.commitFailed(reason: diskFailure))
        stepDown()
        throw RaftError(diskFailure)
    }

    func checkProposals() throws(RaftError) {
        guard isLeader else { throw .notLeader }
        if transfer != nil {
            throw .leadershipTransferInProgress
        }
    }

    mutating func append(_ kind: LogEntry<Command>.Kind) {
        let index = log.lastIndex + 1
        log.append(LogEntry(index: index, term: term, proposedAt: now, kind: kind))
        appended(from: index)
    }

    private mutating func appended(from first: LogIndex) {
        precondition(isLeader, "entry \(first) proposed by a server that is not the leader")
        effects.append(.persistEntries(first...log.lastIndex))
        // A fast path for a single server, which is the most common cluster. Every write passes through here.
        if isAlone {
            return commit(upTo: log.lastIndex)
        }

        replicateToAll()
        advanceCommit()
    }

    /// True while the leader waits for a quorum to confirm it.
    package var isVerifying: Bool { !verifications.isEmpty }

    /// Completes the verifications that a quorum has confirmed.
    mutating func settleVerifications() {
        guard isVerifying else { return }

        let quorum = membership.latest.quorum
        let own = membership.latest.hasVote(id) ? 1 : 0
        verifications.removeAll { verification in
            let confirmed = own + followers.count { $0.hasVote && $0.acknowledged > verification.after }
            if confirmed >= quorum {
                effects.append(.leaderVerified(verification.id))
            }
            return confirmed >= quorum
        }
    }

    /// True if members can be changed now. The previous change must be committed, and so must an entry of this leader's
    /// term.
    package var canChangeMembership: Bool {
        isLeader && transfer == nil && membership.isStable && commitIndex >= firstOwnIndex
    }

    /// Appends a changed configuration, which takes effect immediately (raft thesis §4.1).
    @discardableResult
    package mutating func changeMembership(_ change: MembershipChange) throws(RaftError) -> LogIndex {
        try checkProposals()
        guard canChangeMembership else { throw .membershipChangeInProgress }

        let next = try membership.latest.applying(change)
        try checkDisk()
        let index = log.lastIndex + 1
        log.append(LogEntry(index: index, term: term, proposedAt: now, kind: .configuration(next)))
        report(.configurationChanged(change))
        effects.append(.persistEntries(index...index))

        // Removed members get the change, too, so that they stop starting elections.
        replicateToAll()
        membership.appended(next, at: index)
        syncFollowers()

        for position in followers.indices where !followers[position].isAwaitingReply {
            replicate(to: position)
        }

        advanceCommit()
        if isLeader {
            settleVerifications()
            armLeaseIfNeeded(after: timings.leaderLeaseTimeout)
        }

        return index
    }
}
