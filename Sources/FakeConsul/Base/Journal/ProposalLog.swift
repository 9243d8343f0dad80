// SPDX-License-Identifier: MIT

/// Finds the request behind an entry of a Raft log, even if its client has given up before the commit.
final class ProposalLog {
    struct Position: Hashable {
        let datacenter: String
        let index: UInt64
        let term: UInt64
    }

    /// The requests that may write, as they were at their start.
    var requests = RecentValues<RequestID, JournalRecord>()
    /// It lacks the cluster's own writes.
    var proposers = RecentValues<Position, RequestID>()
}

/// A dictionary that keeps at least its newest 10,000 entries, and at most twice as many.
struct RecentValues<Key: Hashable, Value> {
    private var recent: [Key: Value] = [:]
    private var older: [Key: Value] = [:]

    subscript(key: Key) -> Value? {
        recent[key] ?? older[key]
    }

    /// Removes the entry if the value is nil.
    mutating func set(_ value: Value?, for key: Key) {
        if value == nil {
            older[key] = nil
        } else if recent.count == Journal.defaultCapacity {
            older = recent
            recent = [:]
        }
        recent[key] = value
    }
}
