// SPDX-License-Identifier: MIT

/// An event of a world that several processes share. All of them apply the same events in the same order.
enum ReplicatedEvent {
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
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .world(let seed): writer.enumCase(0, seed)
        case .takeover(let since): writer.enumCase(1, since)
        case .input(let input): writer.enumCase(2, input)
        case .time: writer.enumCase(3)
        case .reset: writer.enumCase(4)
        case .checkpoint: writer.enumCase(5)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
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
    var clientRequestID: RequestID? {
        if case .input(.request(_, let id, _)) = self {
            id.untagged
        } else {
            nil
        }
    }

    /// Returns the event with its request ID tagged with a process's join ID.
    func tagged(_ joinID: UInt64) -> ReplicatedEvent {
        switch self {
        case .input(.request(let request, let id, let agent)):
            .input(.request(request, id.tagged(joinID), agent: agent))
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
    var joinID: UInt64 { serial >> Self.joinIDShift & Self.joinIDMask }

    var untagged: RequestID {
        RequestID(slot: slot, serial: serial & ~(Self.joinIDMask << Self.joinIDShift | Self.decodedBit))
    }

    func isTagged(_ other: UInt64?) -> Bool {
        other.map { joinID == $0 & Self.joinIDMask } ?? false
    }

    fileprivate func tagged(_ joinID: UInt64) -> RequestID {
        RequestID(slot: slot, serial: serial | (joinID & Self.joinIDMask) << Self.joinIDShift)
    }
}

/// Identifies a connection to another process.
typealias PeerConnectionID = UInt64

/// An input to `ProcessReplication`.
enum ReplicationInput {
    /// A connection was opened. If this process opened it to a known peer, the input has that peer's name.
    case opened(PeerConnectionID, expectedPeer: String?)
    case received(PeerMessage, over: PeerConnectionID)
    /// A connection was closed, or could not be opened.
    case closed(PeerConnectionID)
    /// `ProcessReplication.nextDeadline` has been reached.
    case timePassed
    /// A periodic tick, with the state of each process's agents in this copy of the world. The shell sends it every
    /// `ProcessReplication.tickInterval`.
    case tick([String: ProcessState])
    /// This process proposes an event for the replicated log.
    case proposed(ReplicatedEvent)
    /// An event scheduled in the world is due.
    case worldDeadlineReached
    /// After a resync, this process still has data that the shared world lacks.
    case hasNewerData
    /// The event at this index changed a server's persistent data, or this process's server acknowledged another
    /// server's write in it. The peers wait for this process to report it as stored.
    case changedData(LogIndex)
    /// The world has taken the checkpoint requested by `ReplicationEffect.save`.
    case saved(ReplicationSnapshot)
    /// This process has persisted all of its agents' data.
    case storedData
    /// The event at this index produced the response to a client's write, which may have to be held until the peers
    /// have the event. `leader` is the process of the current Consul leader, if any.
    case responseReady(RequestID, at: LogIndex, leader: String?)
}

/// An action that the shell performs for `ProcessReplication`.
enum ReplicationEffect {
    /// Open a connection to a process of the same world, unless its agents have left.
    case connect(to: PeerHello)
    /// Send a hello, including the purpose of the connection.
    case sendHello(PeerHello, over: PeerConnectionID)
    case send(PeerMessage, over: PeerConnectionID)
    case close(PeerConnectionID)
    /// The two processes cannot share a world, for this reason. The hello is nil if the peer rejected this process.
    case rejected(PeerHello?, String, over: PeerConnectionID)

    /// Remove this process's agents from the current world. Hold client requests until the next one is ready.
    case leaveWorld
    /// Propose `Input.processJoined` with this process's agents.
    case proposeJoin
    /// Create a world without agents.
    case begin(seed: UInt64, at: Instant)
    /// Reset the world, keeping the agents of these processes but none of their data.
    case reset([PeerHello], seed: UInt64, at: Instant)
    case apply(ReplicatedEvent, at: Instant, index: LogIndex)
    /// Try to take a checkpoint. On success, add it to the snapshot and report `saved`.
    case save(ReplicationSnapshot)
    /// Restore the world from the checkpoint in the snapshot.
    case load(ReplicationSnapshot)
    /// Start serving clients: this process's agents have been admitted to the world.
    case serve
    /// An event was skipped because it could not be decoded.
    case skipped(String)
    /// Send a tick immediately.
    case tickNow

    /// Run on without the peers, like agents on the far side of a partition.
    case detach
    /// All events are about to be replayed. Perform none of their effects until `endResync`.
    case beginResync
    case endResync

    /// Send the response that was being held.
    case release(RequestID)
    /// Respond to the client with `No cluster leader`.
    case fail(RequestID)
    /// Fail the request because the leader's process exited before it could respond.
    case failWithLeaderLost(RequestID)
    /// Respond with `No cluster leader` to all requests that are waiting for the next world.
    case failWaiting
}

/// The state of a process's agents, according to one copy of the world.
struct ProcessState {
    /// True if the process has a server, and thus a vote.
    var hasServer = false
    /// True if the process must not vote, because its agent is leaving or another agent holds its node name.
    var isIneligibleToVote = false
    var isRunning = true
    /// True if the agents are frozen because the process hangs.
    var isHung = false
    var hasLeft = false
}
