// SPDX-License-Identifier: MIT

/// An event of a world that several processes share. All of them apply the same events in the same order.
enum SharedEvent {
    /// Creates the world, without agents.
    case world(seed: UInt64)
    /// The only remaining process takes over. The world has a new identity from now on.
    case continued(since: Instant)
    case fact(Fact)
    /// Only advances the time.
    case time
    /// Resets the world, keeping the agents of all processes but none of their data.
    case reset
    /// Takes a checkpoint if the world is quiescent, so that earlier events can be discarded.
    case checkpoint
}

extension SharedEvent: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .world(let seed): writer.choice(0, seed)
        case .continued(let since): writer.choice(1, since)
        case .fact(let fact): writer.choice(2, fact)
        case .time: writer.choice(3)
        case .reset: writer.choice(4)
        case .checkpoint: writer.choice(5)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0: self = .world(seed: try reader.value())
        case 1: self = .continued(since: try reader.value())
        case 2: self = .fact(try reader.value())
        case 3: self = .time
        case 4: self = .reset
        case 5: self = .checkpoint
        case let kind: throw reader.broken("unknown kind \(kind) of event")
        }
    }

    // MARK: Requests

    /// The ID of the client request that this process received; nil if the event is not a request.
    var client: RequestID? {
        if case .fact(.request(_, let id, _)) = self {
            id.withoutMark
        } else {
            nil
        }
    }

    /// Returns the event with its request ID tagged with a process's join ID.
    func marked(_ mark: UInt64) -> SharedEvent {
        switch self {
        case .fact(.request(let request, let id, let agent)):
            .fact(.request(request, id.marked(mark), agent: agent))
        case .fact(.dns(let packet, let id, let agent, let isTCP, let client)):
            .fact(.dns(packet, id.marked(mark), agent: agent, isTCP: isTCP, client: client))
        case .fact(.hangUp(let id)):
            .fact(.hangUp(id.marked(mark)))
        case .fact(.relay(let id, let answer)):
            .fact(.relay(id.marked(mark), answer))
        default:
            self
        }
    }
}

/// In a shared world, a request ID also identifies the process that received the request.
extension RequestID {
    private static let place: UInt64 = 48
    private static let room: UInt64 = 0x1fff
    /// A high bit that is set in IDs decoded from their binary form.
    private static let readBit: UInt64 = 1 << 61

    /// The join ID of the receiving process; 0 for a request that is not replicated.
    var mark: UInt64 { serial >> Self.place & Self.room }

    var withoutMark: RequestID {
        RequestID(slot: slot, serial: serial & ~(Self.room << Self.place | Self.readBit))
    }

    func isMarked(_ other: UInt64?) -> Bool {
        other.map { mark == $0 & Self.room } ?? false
    }

    fileprivate func marked(_ mark: UInt64) -> RequestID {
        RequestID(slot: slot, serial: serial | (mark & Self.room) << Self.place)
    }
}

/// Identifies a connection to another process.
typealias LinkID = UInt64

/// An input to `ProcessReplication`.
enum SharingFact {
    /// A connection was opened. If this process opened it to a known peer, the input has that peer's name.
    case opened(LinkID, expected: String?)
    case received(PeerMessage, over: LinkID)
    /// A connection was closed, or could not be opened.
    case closed(LinkID)
    /// `ProcessReplication.nextDeadline` has been reached.
    case timePassed
    /// A periodic tick, with the state of each process's agents in this copy of the world. The shell sends it every
    /// `ProcessReplication.tickInterval`.
    case reviewed([String: ProcessState])
    /// This process proposes an event for the replicated log.
    case proposed(SharedEvent)
    /// An event scheduled in the world is due.
    case worldIsDue
    /// After a resync, this process still has data that the shared world lacks.
    case hasNewerData
    /// The event at this index changed a server's persistent data, or this process's server acknowledged another
    /// server's write in it. The peers wait for this process to report it as stored.
    case changedData(LogIndex)
    /// The world has taken the checkpoint requested by `ReplicationEffect.save`.
    case saved(OrderSnapshot)
    /// This process has persisted all of its agents' data.
    case storedData
    /// The event at this index produced the response to a client's write, which may have to be held until the peers
    /// have the event. `leader` is the process of the current Consul leader, if any.
    case answered(RequestID, at: LogIndex, leader: String?)
}

/// An action that the shell performs for `ProcessReplication`.
enum SharingEffect {
    /// Open a connection to a process of the same world, unless its agents have left.
    case connect(to: PeerHello)
    /// Send a hello, including the purpose of the connection.
    case introduce(PeerHello, over: LinkID)
    case send(PeerMessage, over: LinkID)
    case close(LinkID)
    /// The two processes cannot share a world, for this reason. The hello is nil if the peer rejected this process.
    case refused(PeerHello?, String, over: LinkID)

    /// Remove this process's agents from the current world. Hold client requests until the next one is ready.
    case leaveWorld
    /// Propose `Input.processJoined` with this process's agents.
    case bringAgents
    /// Create a world without agents.
    case begin(seed: UInt64, at: Instant)
    /// Reset the world, keeping the agents of these processes but none of their data.
    case reset([PeerHello], seed: UInt64, at: Instant)
    case apply(SharedEvent, at: Instant, index: LogIndex)
    /// Try to take a checkpoint. On success, add it to the snapshot and report `saved`.
    case save(OrderSnapshot)
    /// Restore the world from the checkpoint in the snapshot.
    case load(OrderSnapshot)
    /// Start serving clients: this process's agents have been admitted to the world.
    case serve
    /// An event was skipped because it could not be decoded.
    case skipped(String)
    /// Send a tick immediately.
    case review

    /// Run on without the peers, like agents on the far side of a partition.
    case leaveOthers
    /// All events are about to be replayed. Perform none of their effects until `endResync`.
    case repeatEvents
    case returned

    /// Send the response that was being held.
    case release(RequestID)
    /// Respond to the client with `No cluster leader`.
    case fail(RequestID)
    /// Fail the request because the leader's process exited before it could respond.
    case loseLeader(RequestID)
    /// Respond with `No cluster leader` to all requests that are waiting for the next world.
    case failWaiting
}

/// The state of a process's agents, according to one copy of the world.
struct ProcessState {
    /// True if the process has a server, and thus a vote.
    var hasServer = false
    /// True if the process must not vote, because its agent is leaving or another agent holds its node name.
    var isRetired = false
    var isRunning = true
    /// True if the agents are frozen because the process hangs.
    var isHung = false
    var hasLeft = false
}
