// SPDX-License-Identifier: MIT

/// A process's copy of the common order, and what follows from it.
struct CommonOrder {
    /// A process that has a place in the world, or had one.
    struct Member: BinaryRecord {
        var hello = PeerHello()
        /// Changes each time that the process joins.
        var mark: UInt64 = 0
        /// The number of its last event.
        var lastNumber: UInt64 = 0
        var hasEnded = false

        mutating func fields(_ io: inout some BinaryFields) {
            io(&hello, &mark)
            io(&lastNumber, &hasEnded)
        }
    }

    var raft: RaftNode<SharedEntry>
    var timers: [(timer: RaftTimer, deadline: Instant)] = []
    /// The time since which there is no leader; nil if there is one.
    var leaderlessSince: Instant?
    /// The last event that this process has applied.
    var applied: LogIndex = 0
    var lastTime = Instant(nanoseconds: 0)
    var isTimeUnderWay = false
    var seed: UInt64 = 0
    /// By name.
    var members: [String: Member] = [:]
    var lastMark: UInt64 = 0
    /// Stands for the events that the log no longer has; nil while it has all.
    private(set) var snapshot: OrderSnapshot?
    /// The approximate bytes of the events after the snapshot, and the real time at which it was taken.
    var newBytes = 0
    var savedAt = Instant(nanoseconds: 0)

    private static let timings = RaftTimings(
        heartbeatTimeout: .milliseconds(600),
        electionTimeout: .milliseconds(200),
        leaderLeaseTimeout: .milliseconds(300),
        commitTimeout: .milliseconds(1),
        trailingLogs: 512
    )

    init(_ name: String, random: SeededRandom) {
        raft = RaftNode(id: ServerID(name), timings: Self.timings, random: random.fork("raft"))
    }

    /// The processes that have ever joined, in the order of their names.
    var processes: [PeerHello] { members.values.map(\.hello).sorted { $0.name < $1.name } }

    /// The names of the processes that decide about the common order.
    var voters: [String] {
        raft.membership.latest.servers.filter { $0.suffrage == .voter }.map(\.id.name)
    }

    mutating func keep(_ new: OrderSnapshot) {
        if new.index > snapshot?.index ?? 0 {
            snapshot = new
        }
    }

    mutating func set(_ timer: RaftTimer, at deadline: Instant?) {
        timers.removeAll { $0.timer == timer }
        if let deadline {
            timers.append((timer, deadline))
        }
    }
}

/// The result of all events up to one of the common order.
struct OrderSnapshot: BinaryRecord {
    var index: LogIndex = 0
    var time = Instant(nanoseconds: 0)
    var seed: UInt64 = 0, lastMark: UInt64 = 0
    var members: [String: CommonOrder.Member] = [:]
    /// The world and its clock, in a form that the shell chooses.
    var world: [UInt8] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&index, &time, &seed)
        io(&lastMark, &members, &world)
    }
}

/// An entry of the common order.
///
/// The events of a process are numbered, and each names the one before it. A process sends them again to every new
/// leader. An event whose predecessor was not the last is skipped, so each takes effect once, and in order.
struct SharedEntry: BinaryRecord {
    /// The virtual time at which the leading process added it.
    var time = Instant(nanoseconds: 0)
    /// The process with the event. Empty for events without a number: those of the leading process, and requests to
    /// join.
    var sender = ""
    var mark: UInt64 = 0
    var number: UInt64 = 0
    var previous: UInt64 = 0
    /// The binary form of a `SharedEvent`.
    var event: [UInt8] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&time, &sender, &mark)
        io(&number, &previous, &event)
    }
}

/// The events of a process that have no place in the common order yet.
struct Outbox {
    struct Item {
        let number: UInt64
        let event: SharedEvent
        let bytes: [UInt8]
        let since: Instant
    }

    var items: [Item] = []
    private var lastNumber: UInt64 = 0
    /// True if all events must be sent again with the next review.
    var isDue = false
    /// The last time at which all events were sent again.
    var lastRetry = Instant(nanoseconds: 0)

    /// The clients behind further events get an error.
    static let limit = 10_000

    mutating func add(_ event: SharedEvent, at now: Instant) {
        lastNumber += 1
        items.append(Item(number: lastNumber, event: event, bytes: event.binaryForm, since: now))
    }
}

/// Clients' writes that are done, but not stored by enough processes. All processes may be killed at once, and then
/// only what is stored survives.
struct StoredAnswers {
    struct Waiting {
        let id: RequestID
        /// The event in which the client was answered. The leader's process must know it, too, because a dead leader
        /// acknowledges nothing.
        let event: LogIndex
        /// The last event that most servers' processes must have stored.
        let change: LogIndex
        let leader: String?
        let since: Instant
    }

    var waiting: [Waiting] = []
    /// The last event that each process has reported as stored.
    var stored: [String: LogIndex] = [:]
    /// The last event after which a server had something to store.
    var lastChange: LogIndex = 0
    /// The process of the last known leader.
    var lastLeader: String?
    /// The event with which this process took the world over. The others never had the writes before it.
    var aloneSince: LogIndex = 0
}
