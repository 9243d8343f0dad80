// SPDX-License-Identifier: MIT

/// An event of a world that several processes share. All of them apply the same events in the same order.
package enum ReplicatedEvent {
    /// Creates the world, without agents.
    case world(seed: UInt64)
    /// The only remaining process takes over. The world has a new identity from now on.
    case takeover(since: Instant)
    case input(Input)
    /// Only advances the time.
    case time
    /// Resets the world, keeping the agents of all processes but none of their data.
    case reset
    /// Takes a checkpoint if the world is quiescent, so that earlier events can be discarded.
    case checkpoint
}

extension ReplicatedEvent: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .world(let seed): writer.enumCase(0, seed)
        case .takeover(let since): writer.enumCase(1, since)
        case .input(let input): writer.enumCase(2, input)
        case .time: writer.enumCase(3)
        case .reset: writer.enumCase(4)
        case .checkpoint: writer.enumCase(5)
        }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0: self = .world(seed: try reader.value())
        case 1: self = .takeover(since: try reader.value())
        case 2: self = .input(try reader.value())
        case 3: self = .time
        case 4: self = .reset
        case 5: self = .checkpoint
        case let kind: throw reader.decodingError("unknown event type \(kind)")
        }
    }

    // MARK: Requests

    /// The ID of the client request that this process received; nil if the event is not a request.
    package var clientRequestID: RequestID? {
        switch self {
        case .input(.request(_, let id, _)), .input(.control(_, let id?)), .input(.driverRequest(_, let id)):
            id.untagged
        default: nil
        }
    }

    /// Returns the event with its request ID tagged with a process's join ID.
    package func tagged(_ joinID: UInt64) -> ReplicatedEvent {
        switch self {
        case .input(.request(let request, let id, let agent)):
            .input(.request(request, id.tagged(joinID), agent: agent))
        case .input(.control(let operation, let id)):
            .input(.control(operation, id?.tagged(joinID)))
        case .input(.driverRequest(let request, let id)):
            .input(.driverRequest(request, id.tagged(joinID)))
        case .input(.dns(let packet, let id, let agent, let isTCP, let clientRequestID)):
            .input(.dns(packet, id.tagged(joinID), agent: agent, isTCP: isTCP, client: clientRequestID))
        case .input(.hangUp(let id)):
            .input(.hangUp(id.tagged(joinID)))
        case .input(.relay(let id, let response)):
            .input(.relay(id.tagged(joinID), response))
        default:
            self
        }
    }
}

/// In a shared world, a request ID also identifies the process that received the request.
extension RequestID {
    private static let joinIDShift: UInt64 = 48
    private static let joinIDMask: UInt64 = 0x1fff
    /// A high bit that is set in IDs decoded from their binary form.
    private static let decodedBit: UInt64 = 1 << 61

    /// The join ID of the receiving process; 0 for a request that is not replicated.
    package var joinID: UInt64 { serial >> Self.joinIDShift & Self.joinIDMask }

    package var untagged: RequestID {
        RequestID(slot: slot, serial: serial & ~(Self.joinIDMask << Self.joinIDShift | Self.decodedBit))
    }

    package func isTagged(_ other: UInt64?) -> Bool {
        other.map { joinID == $0 & Self.joinIDMask } ?? false
    }

    fileprivate func tagged(_ joinID: UInt64) -> RequestID {
        RequestID(slot: slot, serial: serial | (joinID & Self.joinIDMask) << Self.joinIDShift)
    }
}

/// The state of a process's agents, according to one copy of the world.
package struct ProcessState {
    /// True if the process has a server, and thus a vote.
    package var hasServer = false
    /// True if the process must not vote, because its agent is leaving or another agent holds its node name.
    package var isIneligibleToVote = false
    package var isRunning = true
    /// True if the agents are frozen because the process hangs.
    package var isHung = false
    package var hasLeft = false
}
