// SPDX-License-Identifier: MIT

extension RaftNode {
    mutating func received(_ request: AppendEntries<Command>, from sender: ServerID) {
        guard request.term >= term else {
            return reply(to: request, from: sender, isAccepted: false, index: request.previousIndex)
        }

        if request.term > term || role != .follower {
            becomeFollower(in: request.term)
        }

        setLeader(sender)

        guard agrees(at: request.previousIndex, term: request.previousTerm) else {
            reportMismatch(with: request)
            return reply(to: request, from: sender, isAccepted: false, index: request.previousIndex)
        }
        guard store(request.entries) else {
            return reply(to: request, from: sender, isAccepted: false, index: request.previousIndex)
        }

        let agreed = request.previousIndex + LogIndex(request.entries.count)
        commit(upTo: min(request.commitIndex, agreed))
        lastContact = now
        reply(to: request, from: sender, isAccepted: true, index: agreed)
    }

    /// Returns true if the log agrees with the leader's up to the index. Committed entries agree with every leader's
    /// log.
    private func agrees(at index: LogIndex, term: Term) -> Bool {
        if index == 0 || index < log.firstIndex && index <= commitIndex {
            return true
        }
        return log.term(at: index) == term
    }

    /// Stores the new entries, and removes existing ones that conflict with them.
    ///
    /// - Returns: False if they conflict with committed entries, which never happens with a correct leader, or if the
    ///   disk fails.
    private mutating func store(_ entries: [LogEntry<Command>]) -> Bool {
        guard let new = entries.firstIndex(where: { isNew($0) }) else { return true }

        if let diskFailure {
            report(.appendFailed(reason: diskFailure))
            return false
        }

        let first = entries[new].index
        guard first > commitIndex else { return false }

        if first <= log.lastIndex {
            report(.suffixCleared(first...log.lastIndex))
            log.truncate(from: first)
            membership.truncated(from: first)
            effects.append(.truncate(from: first))
        }

        for entry in entries[new...] {
            log.append(entry)
            if case .configuration(let configuration) = entry.kind {
                membership.appended(configuration, at: entry.index)
            }
        }

        effects.append(.persistEntries(first...log.lastIndex))
        return true
    }

    private func isNew(_ entry: LogEntry<Command>) -> Bool {
        if entry.index < log.firstIndex && entry.index <= commitIndex {
            return false
        }
        return log.term(at: entry.index) != entry.term
    }

    private mutating func reply(
        to request: AppendEntries<Command>,
        from leader: ServerID,
        isAccepted: Bool,
        index: LogIndex
    ) {
        let reply = AppendReply(
            term: term,
            sequence: request.sequence,
            isHeartbeat: request.isHeartbeat,
            isAccepted: isAccepted,
            index: index,
            lastIndex: log.lastIndex,
            commitIndex: commitIndex
        )

        effects.append(.send(.appendReply(reply), to: leader))
    }

    /// Commits all entries up to the index, and emits the effect that applies them.
    mutating func commit(upTo index: LogIndex) {
        guard index > commitIndex else { return }
        effects.append(.apply((commitIndex + 1)...index))
        setCommitIndex(index)
        membership.committed(upTo: index)
    }

    /// The commit index only rises, even when a snapshot is restored. A server that restarts gets a new node.
    private mutating func setCommitIndex(_ index: LogIndex) {
        precondition(index > commitIndex, "entry \(index) committed after \(commitIndex)")
        precondition(index <= log.lastIndex, "entry \(index) committed in a log that ends at \(log.lastIndex)")
        commitIndex = index
    }

    /// True if enough entries were appended since the last snapshot to take the next one.
    package var wantsSnapshot: Bool { newEntries >= timings.snapshotThreshold }

    /// True if the snapshot cannot wait, because a fast client would fill the memory.
    package var needsSnapshot: Bool { wantsSnapshot && newEntries / 8 >= timings.snapshotThreshold }

    private var newEntries: UInt64 { log.lastIndex - min(log.lastIndex, log.snapshotIndex) }

    /// Records a snapshot that the owner has taken of the state at an applied entry. Earlier entries are removed from
    /// the log, except for the last few.
    ///
    /// The owner must keep the snapshot as long as `log.snapshot` refers to it, because it is sent to followers that
    /// lag too far behind.
    @discardableResult
    package mutating func compact(upTo index: LogIndex) throws(RaftError) -> RaftSnapshotMeta {
        guard index > log.snapshotIndex, index <= commitIndex, let term = log.term(at: index) else {
            throw .nothingNewToSnapshot
        }
        guard index >= membership.committedIndex else {
            throw RaftError(
                "cannot take snapshot now, wait until the configuration entry at \(membership.committedIndex) "
                    + "has been applied (have applied \(index))"
            )
        }

        let meta = RaftSnapshotMeta(
            index: index,
            term: term,
            configuration: membership.committed,
            configurationIndex: membership.committedIndex
        )

        log.compact(to: meta, trailing: timings.trailingLogs)
        effects.append(.persistSnapshot(meta))
        return meta
    }

    /// Replaces the log and the state with a user's snapshot. The snapshot gets a new index, higher than its own and
    /// the last one in the log. This leaves a gap, which forces each follower to install the snapshot. Proposals in
    /// progress fail. The restore is complete when the noop that follows is applied.
    ///
    /// The leader installs the snapshot immediately, as in hashicorp/raft. If it crashes before a quorum has the
    /// snapshot, the restore may be lost.
    ///
    /// - Parameter index: The index at which the snapshot was taken.
    @discardableResult
    package mutating func restoreUserSnapshot(takenAt index: LogIndex) throws(RaftError) -> LogIndex {
        try checkProposals()
        guard membership.isStable else {
            throw RaftError(
                "cannot restore snapshot now, wait until the configuration entry at \(membership.latestIndex) "
                    + "has been applied (have applied \(membership.committedIndex))"
            )
        }

        let highest = max(index, log.lastIndex)
        guard highest < LogIndex.max - 1 else {
            throw RaftError("snapshot index \(index) is out of range")
        }

        failProposals(.abortedByRestore)
        let meta = RaftSnapshotMeta(
            index: highest + 1,
            term: term,
            configuration: membership.latest,
            configurationIndex: membership.latestIndex
        )

        log.reset(to: meta)
        setCommitIndex(meta.index)
        effects.append(.persistSnapshot(meta))
        effects.append(.restore(meta))
        append(.noop)
        return log.lastIndex
    }

    mutating func sendSnapshot(to position: Int) {
        guard let meta = log.snapshot else { return }
        stopPipelining(position)
        followers[position].next = min(followers[position].next, meta.index + 1)
        let request = InstallSnapshot(term: term, sequence: sequence, mark: meta)
        effects.append(.send(.installSnapshot(request), to: followers[position].id))
    }

    mutating func received(_ request: InstallSnapshot, from sender: ServerID) {
        func reply(_ isInstalled: Bool) {
            let reply = SnapshotReply(
                term: term,
                sequence: request.sequence,
                isInstalled: isInstalled,
                index: request.mark.index
            )

            effects.append(.send(.snapshotReply(reply), to: sender))
        }

        guard request.term >= term else { return reply(false) }

        if request.term > term || role != .follower {
            becomeFollower(in: request.term)
        }

        setLeader(sender)
        lastContact = now

        // A late or duplicate snapshot would reset the state to an earlier one.
        if request.mark.index > commitIndex {
            install(request.mark)
            report(.snapshotInstalled)
        }

        reply(true)
    }

    private mutating func install(_ meta: RaftSnapshotMeta) {
        log.install(meta)
        setCommitIndex(meta.index)
        membership = RaftMembership(of: log)
        effects.append(.persistSnapshot(meta))
        effects.append(.restore(meta))
    }
}
