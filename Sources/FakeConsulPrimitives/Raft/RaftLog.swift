// SPDX-License-Identifier: MIT

/// The log entries that a server holds. Earlier entries are covered by its snapshot.
package struct RaftLog<Command: Sendable>: Sendable {
    /// The latest snapshot. Entries that it covers may be removed, but some are kept for followers that lag slightly.
    package private(set) var snapshot: RaftSnapshotMeta?
    private var entries: [LogEntry<Command>] = []
    /// The index of the first entry held, or of the next entry if there is none.
    package private(set) var firstIndex: LogIndex = 1
    /// Stored, because a debug build would look up the type of the entries to count them.
    package private(set) var lastIndex: LogIndex = 0

    init() {}

    package var isEmpty: Bool { entries.isEmpty && snapshot == nil }
    package var lastTerm: Term { entries.last?.term ?? snapshot?.term ?? 0 }
    package var snapshotIndex: LogIndex { snapshot?.index ?? 0 }

    /// Returns the term of an entry, or nil if it is no longer known. The term at the snapshot's index is always known.
    package func term(at index: LogIndex) -> Term? {
        if index == 0 {
            return 0
        }
        if let snapshot, snapshot.index == index {
            return snapshot.term
        }

        return holds(index) ? entries[Int(index - firstIndex)].term : nil
    }

    package subscript(index: LogIndex) -> LogEntry<Command>? {
        holds(index) ? entries[Int(index - firstIndex)] : nil
    }

    /// The entries of a range, which must all be held.
    subscript(range: ClosedRange<LogIndex>) -> ArraySlice<LogEntry<Command>> {
        precondition(
            holds(range.lowerBound) && holds(range.upperBound),
            "log \(firstIndex)–\(lastIndex) lacks \(range)"
        )
        return entries[Int(range.lowerBound - firstIndex)...Int(range.upperBound - firstIndex)]
    }

    /// Returns the index of the last entry that was proposed at or before a time.
    package func lastIndex(by time: Instant) -> LogIndex {
        var found = 0
        var end = entries.count
        while found < end {
            let middle = (found + end) / 2
            if entries[middle].proposedAt <= time {
                found = middle + 1
            } else {
                end = middle
            }
        }

        return firstIndex + LogIndex(found) - 1
    }

    package var heldEntries: ArraySlice<LogEntry<Command>> { entries[...] }

    private func holds(_ index: LogIndex) -> Bool {
        index >= firstIndex && index <= lastIndex
    }

    package mutating func append(_ entry: LogEntry<Command>) {
        precondition(entry.index == lastIndex + 1, "entry \(entry.index) appended after \(lastIndex)")
        entries.append(entry)
        lastIndex = entry.index
    }

    package mutating func truncate(from index: LogIndex) {
        guard holds(index) else { return }
        entries.removeLast(Int(lastIndex - index) + 1)
        lastIndex = index - 1
    }

    /// Records a snapshot of the log's own state, and removes the entries that it covers, except the last few.
    mutating func compact(to meta: RaftSnapshotMeta, trailing: UInt64) {
        precondition(
            meta.index <= lastIndex,
            "a snapshot at \(meta.index) of a log that ends at \(lastIndex)"
        )
        precondition(meta.index >= snapshotIndex, "a snapshot at \(meta.index) replaces one at \(snapshotIndex)")

        snapshot = meta
        let last = lastIndex
        let removable = min(meta.index, last > trailing ? last - trailing : 0)
        guard removable >= firstIndex else { return }

        entries.removeFirst(Int(removable - firstIndex) + 1)
        firstIndex = removable + 1
    }

    /// Installs a leader's snapshot. Later entries are kept only if the log agrees with the snapshot (raft §7).
    mutating func install(_ meta: RaftSnapshotMeta) {
        if term(at: meta.index) == meta.term, holds(meta.index) {
            compact(to: meta, trailing: 0)
        } else {
            reset(to: meta)
        }
    }

    package mutating func reset(to meta: RaftSnapshotMeta) {
        snapshot = meta
        entries.removeAll()
        firstIndex = meta.index + 1
        lastIndex = meta.index
    }
}

/// The number of an election. Each term has at most one leader.
package typealias Term = UInt64

/// A position in the log; the first entry is at 1.
package typealias LogIndex = UInt64

package struct LogEntry<Command: Sendable>: Sendable {
    package let index: LogIndex
    package let term: Term
    /// The virtual time at which the leader appended the entry, carried so that every replica agrees on it.
    package let proposedAt: Instant
    package let kind: Kind

    package init(index: LogIndex, term: Term, proposedAt: Instant, kind: Kind) {
        self.index = index
        self.term = term
        self.proposedAt = proposedAt
        self.kind = kind
    }

    package enum Kind: Sendable {
        /// Indirect, so that an entry is small, and its layout doesn't depend on `Command`.
        indirect case command(Command)
        /// Appended by a new leader to find out what is committed (raft §8).
        case noop
        /// Appended by a leader to wait until all earlier entries are applied.
        case barrier
        /// The members of the cluster from this entry on.
        case configuration(RaftConfiguration)
    }
}

/// The position of a snapshot, which covers all entries up to an index. The owner of the node keeps the state itself.
package struct RaftSnapshotMeta: Sendable {
    package let index: LogIndex
    package let term: Term
    /// The members at the time of the snapshot, and the index of the entry that defined them.
    package let configuration: RaftConfiguration
    package let configurationIndex: LogIndex

    package init(
        index: LogIndex,
        term: Term,
        configuration: RaftConfiguration,
        configurationIndex: LogIndex
    ) {
        self.index = index
        self.term = term
        self.configuration = configuration
        self.configurationIndex = configurationIndex
    }
}
