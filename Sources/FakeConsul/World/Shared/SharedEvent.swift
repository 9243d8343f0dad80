// SPDX-License-Identifier: MIT

/// An event of a world that several processes share. All of them apply the same events in the same order.
enum SharedEvent {
    /// The world begins, without agents.
    case world(seed: UInt64)
    /// Only one process is left, which goes on alone. The world has another identity from now on.
    case continued(since: Instant)
    case fact(Fact)
    /// Nothing but time has passed.
    case time
    /// The world begins again, with the agents of all processes and no data.
    case reset
    /// If the world is calm, it goes on from a checkpoint, and the events so far can be forgotten.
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

    /// The client's request that this process has received, if the event is one.
    var client: RequestID? {
        if case .fact(.request(_, let id, _)) = self {
            id.withoutMark
        } else {
            nil
        }
    }

    /// Returns the event with a process's mark in the ID of its request.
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

/// In a shared world, the ID of a request also says which process has received it.
extension RequestID {
    private static let place: UInt64 = 48
    private static let room: UInt64 = 0x1fff
    /// A high bit that IDs get when they are read from their binary form.
    private static let readBit: UInt64 = 1 << 61

    /// 0 for a request that only this process knows.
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

/// Something that has happened to a process that shares its world, or may do so.
enum SharingFact {
    /// There is a new connection. If this process opened it to a known one, that one's name is expected.
    case opened(LinkID, expected: String?)
    case received(PeerMessage, over: LinkID)
    /// A connection has ended, or could not be opened.
    case closed(LinkID)
    /// `Sharing.nextDeadline` has come.
    case timePassed
    /// A regular look at the agents of each process in this copy of the world. Due every `Sharing.reviewInterval`.
    case reviewed([String: ProcessState])
    /// An event wants its place in the common order.
    case proposed(SharedEvent)
    /// Something in the world is due by now.
    case worldIsDue
    /// After its return to the others, this process still has data that their world lacks.
    case hasNewerData
    /// An event has changed what a server of the world has to store, or this process's server has acknowledged another
    /// one's write in it. So the others wait for a report.
    case changedData(LogIndex)
    /// The world has taken the checkpoint that `SharingEffect.save` asked for.
    case saved(OrderSnapshot)
    /// This process has stored all that its agents have to store.
    case storedData
    /// A client's write got its answer in this event, which may have to wait until other processes know the event. The
    /// leader is the process of the server that leads now, if any.
    case answered(RequestID, at: LogIndex, leader: String?)
}

/// An action that `Sharing` leaves to the shell.
enum SharingEffect {
    /// Open a connection to a process of the same world, unless its agents have left.
    case connect(to: PeerHello)
    /// Send a greeting, with the reason for the contact.
    case introduce(PeerHello, over: LinkID)
    case send(PeerMessage, over: LinkID)
    case close(LinkID)
    /// The two processes will not share a world, for this reason. The process is nil if it has refused this one.
    case refused(PeerHello?, String, over: LinkID)

    /// Leave the present world with this process's agents. Clients' requests wait for the next one.
    case leaveWorld
    /// Propose `Fact.joined` with this process's agents.
    case bringAgents
    /// Begin a world without agents.
    case begin(seed: UInt64, at: Instant)
    /// Begin the world again, with the agents of these processes and without data.
    case reset([PeerHello], seed: UInt64, at: Instant)
    case apply(SharedEvent, at: Instant, index: LogIndex)
    /// Let the world take a checkpoint. If it does, add it to the snapshot, and report that.
    case save(OrderSnapshot)
    /// Begin a world from the checkpoint in the snapshot.
    case load(OrderSnapshot)
    /// This process's agents have their place in the world.
    case serve
    /// Events that make no sense are skipped.
    case skipped(String)
    /// Review the processes now.
    case review

    /// Go on alone, as agents do that the others cannot reach.
    case leaveOthers
    /// All events are applied again. Carry out none of their effects until `returned`.
    case repeatEvents
    case returned

    /// Send the answer that was held back.
    case release(RequestID)
    /// Answer the client with `No cluster leader`.
    case fail(RequestID)
    /// Tell the client that the leader's process has ended before it could answer.
    case loseLeader(RequestID)
    /// Answer all clients like this whose requests wait for the next world.
    case failWaiting
}

/// The agents of a process, as a copy of the world shows them.
struct ProcessState {
    /// True if the process has a server, and thus a vote.
    var hasServer = false
    /// True if the process must do without a vote: its agent is leaving, or another one holds the agent's name.
    var isRetired = false
    var isRunning = true
    /// True if its agents are frozen because it hangs.
    var isHung = false
    var hasLeft = false
}
