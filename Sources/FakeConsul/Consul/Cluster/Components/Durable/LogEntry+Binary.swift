// SPDX-License-Identifier: MIT

/// The binary encoding of log entries in the data directory. The tag of an entry kind must never be reused.
extension LogEntry: BinaryCodable where Command: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.value(index)
        writer.value(term)
        writer.value(proposedAt)

        switch kind {
        case .command(let command): writer.enumCase(1, command)
        case .noop: writer.enumCase(2)
        case .barrier: writer.enumCase(3)
        case .configuration(let configuration): writer.enumCase(4, configuration)
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        let index = try reader.raftNumber()
        guard index > 0 else { throw FormatError("invalid log index 0: indexes start at 1") }

        let term = try reader.raftNumber()
        let proposedAt: Instant = try reader.value()
        let kind: Kind

        switch try reader.byte() {
        case 1: kind = .command(try reader.value())
        case 2: kind = .noop
        case 3: kind = .barrier
        case 4: kind = .configuration(try reader.value())
        case let tag: throw FormatError("unknown kind \(tag) of log entry")
        }

        self.init(index: index, term: term, proposedAt: proposedAt, kind: kind)
    }
}

extension RaftSnapshotMeta: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.value(index)
        writer.value(term)
        writer.value(configuration)
        writer.value(configurationIndex)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(
            index: try reader.raftNumber(),
            term: try reader.raftNumber(),
            configuration: try reader.value(),
            configurationIndex: try reader.raftNumber()
        )
    }
}

extension RaftConfiguration: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&servers)
    }
}

extension RaftServer: BinaryRecord {
    init() {
        self.init(suffrage: .voter, id: ServerID(""), address: "")
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&suffrage, &id, &address)
    }
}

extension RaftServer.Suffrage: BinaryCodable {}
extension ServerID: BinaryName {}

extension BinaryReader {
    /// Reads a term or an index. Values near the maximum are rejected, because Raft increments them.
    mutating func raftNumber() throws(FormatError) -> UInt64 {
        let value = try uint()
        guard value < 1 << 62 else { throw FormatError("\(value) is out of range") }
        return value
    }
}
