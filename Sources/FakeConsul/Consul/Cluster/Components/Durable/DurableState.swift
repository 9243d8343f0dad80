// SPDX-License-Identifier: MIT

/// The state that a server's last process stored; empty for a new server.
package struct DurableState {
    package static var empty: DurableState { DurableState() }

    var raft = RaftDurableState<Command>()
    /// The state as of the log's snapshot; nil if there is no snapshot.
    @Boxed var state: StateSnapshot?

    var isEmpty: Bool { raft.term == 0 && raft.log.isEmpty }

    /// Converts a stored snapshot to the current version.
    package static func migrate(snapshot: [UInt8], from version: BinaryVersion) throws(FormatError) -> [UInt8] {
        version == .current ? snapshot : try DurableSnapshot(binaryEncoding: snapshot, version: version).binaryEncoding
    }

    /// Converts a record of the log to the current version.
    package static func migrate(record: [UInt8], from version: BinaryVersion) throws(FormatError) -> [UInt8] {
        version == .current ? record : try DurableRecord(binaryEncoding: record, version: version).binaryEncoding
    }
}

extension RaftDurableState<Command> {
    /// Returns the records of a log that starts after the given index.
    func records(after index: LogIndex) -> [[UInt8]] {
        let entries = log.heldEntries.filter { $0.index > index }
        return [DurableRecord.vote(term: term, votedFor: votedFor).binaryEncoding]
            + entries.map { DurableRecord.entry($0).binaryEncoding }
    }
}

/// Rebuilds a server's state from the stored data: first the snapshot, then the records in order.
package struct DurableStateBuilder {
    private let snapshot: DurableSnapshot?
    private var term: Term
    private var votedFor: ServerID?
    /// Entries with consecutive indexes. The snapshot may cover some of them.
    private var entries: [LogEntry<Command>] = []

    package init(snapshot bytes: [UInt8]? = nil) throws(FormatError) {
        snapshot = try bytes.map { (bytes) throws(FormatError) in try DurableSnapshot(binaryEncoding: bytes) }
        term = snapshot?.mark.term ?? 0
    }

    package mutating func add(_ record: [UInt8]) throws(FormatError) {
        switch try DurableRecord(binaryEncoding: record) {
        case .vote(let term, let votedFor):
            self.term = term
            self.votedFor = votedFor
        case .truncate(let index):
            truncate(from: index)
        case .entry(let entry):
            truncate(from: entry.index)
            if let last = entries.last, last.index + 1 != entry.index {
                throw FormatError("entry \(entry.index) follows entry \(last.index)")
            }
            entries.append(entry)
        }
    }

    package func finish() throws(FormatError) -> DurableState {
        var state = DurableState()
        state.raft.term = max(term, entries.last?.term ?? 0)

        // A vote is only valid in its own term.
        state.raft.votedFor = state.raft.term == term ? votedFor : nil
        state.state = snapshot?.state
        let covered = snapshot?.mark.index ?? 0
        if let snapshot {
            state.raft.log.reset(to: snapshot.mark)
        }

        guard let first = entries.first?.index else { return isInterruptedBootstrap ? DurableState() : state }
        guard first <= covered + 1 else {
            throw FormatError("the entries from \(covered + 1) to \(first - 1) are missing")
        }
        guard agreesWithSnapshot else { return state }

        for entry in entries where entry.index > covered {
            state.raft.log.append(entry)
        }

        return state
    }

    /// True if the process exited during bootstrap, which is then repeated. No vote is lost, because there are no votes
    /// before term 1.
    private var isInterruptedBootstrap: Bool {
        snapshot == nil && entries.isEmpty && term <= 1 && votedFor == nil
    }

    /// False if the process exited after storing a received snapshot, but before removing the older entries. Those
    /// entries are then ignored.
    private var agreesWithSnapshot: Bool {
        guard let mark = snapshot?.mark,
            let first = entries.first?.index,
            first <= mark.index
        else {
            return true
        }

        let offset = mark.index - first
        return offset < entries.count && entries[Int(offset)].term == mark.term
    }

    private mutating func truncate(from index: LogIndex) {
        guard let first = entries.first?.index, index < first + LogIndex(entries.count) else { return }
        entries.removeLast(entries.count - Int(max(index, first) - first))
    }
}

/// A change to the data that a server needs after a restart. The shell writes it to disk.
package enum DurableChange: Equatable, Sendable {
    /// Appends a record to the log.
    case append([UInt8])
    /// Replaces the snapshot, then all records. It is safe to crash between the two steps, because the new snapshot and
    /// the old records give the same state.
    case replace(snapshot: [UInt8], records: [[UInt8]])
}

/// One record of the write-ahead log.
indirect enum DurableRecord: Sendable {
    case vote(term: Term, votedFor: ServerID?)
    /// Replaces any entry with the same index, and all entries after it.
    case entry(LogEntry<Command>)
    case truncate(from: LogIndex)
}

extension DurableRecord: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .vote(let term, let votedFor): writer.enumCase(1, term, votedFor)
        case .entry(let entry): writer.enumCase(2, entry)
        case .truncate(let index): writer.enumCase(3, index)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 1: self = .vote(term: try reader.raftNumber(), votedFor: try reader.value())
        case 2: self = .entry(try reader.value())
        case 3: self = .truncate(from: try reader.raftNumber())
        case let kind: throw FormatError("unknown kind \(kind) of record")
        }
    }
}

/// The state as of a log entry, with Raft's metadata for that entry.
struct DurableSnapshot {
    var mark: RaftSnapshotMeta
    @Boxed var state: StateSnapshot
}

extension DurableSnapshot: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.value(mark)
        writer.value(state)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        mark = try reader.value()
        state = try reader.value()
        guard state.appliedIndex <= mark.index else {
            throw FormatError("the state is newer than its snapshot")
        }
    }
}
