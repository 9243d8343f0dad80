// SPDX-License-Identifier: MIT

import FakeConsul

/// A process's copy of the replicated log, and the state derived from it.
struct ReplicatedLog {
    /// A current or former member process.
    struct Member {
        var hello: PeerHello
        /// Changes each time the process joins.
        var joinID: UInt64 = 0
        /// The sequence number of the process's last event.
        var lastSequenceNumber: UInt64 = 0
        var hasExited = false
    }

    var raft: RaftNode<ReplicatedEntry>
    var timers: [(timer: RaftTimer, deadline: Instant)] = []
    /// The time at which the leader was lost; nil while there is a leader.
    var leaderlessSince: Instant?
    /// The index of the last event that this process has applied.
    var applied: LogIndex = 0
    var lastTime = Instant(nanoseconds: 0)
    /// True while a `.time` event, which only advances the world's clock, has been appended but not yet applied.
    var isTimeEventPending = false
    var seed: UInt64 = 0
    /// The members, by name.
    var members: [String: Member] = [:]
    var lastJoinID: UInt64 = 0
    /// Replaces the events that were compacted from the log; nil until the first compaction.
    private(set) var snapshot: ReplicationSnapshot?
    /// The approximate size of the events after the snapshot, and the wall-clock time at which it was taken.
    var bytesSinceSnapshot = 0
    var savedAt = Instant(nanoseconds: 0)

    init(_ name: String, leaderLease: Duration, random: SeededRandom) {
        let timings = RaftTimings(
            heartbeatTimeout: .milliseconds(600),
            electionTimeout: .milliseconds(200),
            leaderLeaseTimeout: leaderLease,
            commitTimeout: .milliseconds(1),
            trailingLogs: 512
        )
        raft = RaftNode(id: ServerID(name), timings: timings, random: random.fork("raft"))
    }

    /// All processes that have ever joined, sorted by name.
    var processes: [PeerHello] { members.values.map(\.hello).sorted { $0.name < $1.name } }

    /// The names of the processes that are Raft voters.
    var voters: [String] {
        raft.membership.latest.servers.filter { $0.suffrage == .voter }.map(\.id.name)
    }

    mutating func store(_ new: ReplicationSnapshot) {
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

/// The state after applying the replicated log up to an index.
struct ReplicationSnapshot {
    var index: LogIndex = 0
    var time = Instant(nanoseconds: 0)
    var seed: UInt64 = 0
    var lastJoinID: UInt64 = 0
    var members: [String: ReplicatedLog.Member] = [:]
    /// The world and its clock, encoded by `ReplicationTransport`.
    var world: [UInt8] = []
}

/// An entry in the replicated log.
///
/// Each event of a process has a sequence number and refers to its predecessor. A process resends its pending events to
/// every new leader. An event is skipped unless its predecessor was the last one applied, so each takes effect exactly
/// once, and in order.
struct ReplicatedEntry {
    /// The virtual time at which the leader appended the entry.
    var time = Instant(nanoseconds: 0)
    /// The process that proposed the event. Empty for events without a sequence number, which are the leader's own
    /// events and join requests.
    var sender = ""
    var joinID: UInt64 = 0
    var sequenceNumber: UInt64 = 0
    /// The sequence number of the sender's previous event.
    var previous: UInt64 = 0
    /// The binary form of a `ReplicatedEvent`.
    var event: [UInt8] = []
}

/// The events that a process has proposed, but that have not been applied yet.
struct Outbox {
    struct Item {
        let sequenceNumber: UInt64
        let event: ReplicatedEvent
        let bytes: [UInt8]
        let since: Instant
    }

    var items: [Item] = []
    private var lastSequenceNumber: UInt64 = 0
    /// True if all events must be resent on the next tick.
    var needsResend = false
    /// The last time all events were resent.
    var lastRetry = Instant(nanoseconds: 0)

    /// The maximum number of pending events. Beyond it, client requests fail.
    static let limit = 10_000

    mutating func add(_ event: ReplicatedEvent, at now: Instant) {
        lastSequenceNumber += 1
        items.append(Item(sequenceNumber: lastSequenceNumber, event: event, bytes: event.binaryEncoding, since: now))
    }
}

/// Responses to writes that have been applied, but not yet persisted by enough processes. They are held because all
/// processes may be killed at the same time, and only persisted data survives that.
struct PendingResponses {
    struct Item {
        let id: RequestID
        /// The event that produced the response. The Consul leader's process must have it too, because a dead leader
        /// cannot acknowledge a write.
        let event: LogIndex
        /// The last event that a majority of the servers' processes must have stored.
        let change: LogIndex
        let leader: String?
        let since: Instant
    }

    var waiting: [Item] = []
    /// The last event that each process has reported as stored.
    var storedIndexes: [String: LogIndex] = [:]
    /// The last event that changed a server's persistent data.
    var lastChange: LogIndex = 0
    /// The process that runs the last known Consul leader.
    var lastLeader: String?
    /// The event at which this process took over the world. Pending writes before it never reached the peers.
    var takeoverIndex: LogIndex = 0
}
