// SPDX-License-Identifier: MIT

import FakeConsul

/// A message between peer processes: handshake, Raft traffic or storage acknowledgement.
enum PeerMessage {
    /// The first message in each direction.
    case hello(PeerHello)
    /// The sender rejects the receiver as a peer, for this reason.
    case rejection(String)
    /// An event to append to the replicated log of the receiver's world.
    case proposal(ReplicatedEntry)
    case raft(RaftMessage<ReplicatedEntry>)
    /// The payload for the `installSnapshot` message that follows.
    case snapshot(ReplicationSnapshot)
    /// The sender has applied all events up to this index, and has persisted its server's data.
    case stored(LogIndex)
}

extension PeerMessage: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .hello(let hello): writer.enumCase(0, hello)
        case .rejection(let reason): writer.enumCase(1, reason)
        case .proposal(let entry): writer.enumCase(2, entry)
        case .raft(let message): writer.enumCase(3, message)
        case .stored(let index): writer.enumCase(4, index)
        case .snapshot(let snapshot): writer.enumCase(5, snapshot)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0: self = .hello(try reader.value())
        case 1: self = .rejection(try reader.value())
        case 2: self = .proposal(try reader.value())
        case 3: self = .raft(try reader.value())
        case 4: self = .stored(try reader.value())
        case 5: self = .snapshot(try reader.value())
        case let kind: throw reader.decodingError("unknown message type \(kind)")
        }
    }
}

extension ReplicatedEntry: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.values(time, sender, joinID, sequenceNumber, previous, event)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        time = try reader.value()
        sender = try reader.value()
        joinID = try reader.value()
        sequenceNumber = try reader.value()
        previous = try reader.value()
        event = try reader.value()
    }
}

extension ReplicationSnapshot: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.values(index, time, seed, lastJoinID, members, world)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        index = try reader.value()
        time = try reader.value()
        seed = try reader.value()
        lastJoinID = try reader.value()
        members = try reader.value()
        world = try reader.value()
    }
}

extension ReplicatedLog.Member: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.values(hello, joinID, lastSequenceNumber, hasExited)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        hello = try reader.value()
        joinID = try reader.value()
        lastSequenceNumber = try reader.value()
        hasExited = try reader.value()
    }
}
