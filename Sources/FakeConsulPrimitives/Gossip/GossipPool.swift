// SPDX-License-Identifier: MIT

/// The members of one gossip pool, and what each of them knows. They are identified by numbers that the caller assigns.
///
/// The caller reports what happens to processes and links, calls `advance` at `nextDeadline`, and takes the outputs
/// after each call. An input with a `request` number leads to one `completed` output, unless its process exits first.
package protocol GossipPool: AnyObject {
    // MARK: Processes and links

    /// Starts a new process, which knows no other members yet.
    func started(_ member: Int, as process: GossipProcess, at now: Instant)
    func stopped(_ member: Int, at now: Instant)
    func froze(_ member: Int, at now: Instant)
    func resumed(_ member: Int, at now: Instant)
    func linksChanged(_ links: GossipLinks, at now: Instant)

    // MARK: Requests

    /// - Parameter ignoringOldEvents: true if the member wants no events from before its join.
    func join(_ member: Int, to contact: Int, ignoringOldEvents: Bool, request: Int, at now: Instant)
    /// Announces a member's leave. Its process keeps running until `stopped` is called.
    func leave(_ member: Int, request: Int, at now: Instant)
    /// Makes `member` announce that `subject` has left. With `prune`, the members also erase it from their lists.
    func forceLeave(_ subject: Int, by member: Int, prune: Bool, request: Int, at now: Instant)
    /// Broadcasts an event, whose time must be the member's `eventTime`.
    func broadcast(_ event: SerfEvent, from member: Int, at now: Instant)
    /// Sets the members whose announcements an observer rejects.
    func setIgnored(_ members: Set<Int>, by observer: Int, at now: Instant)

    // MARK: Time

    var nextDeadline: Instant? { get }
    func advance(to now: Instant)
    func takeOutputs() -> [GossipOutput]

    /// The time of the next log line that has no event, because it doesn't change the run.
    var nextLogTime: Instant? { get }
    /// Returns such lines up to a time. The pool must not have changed since the first of them.
    func takeLogLines(upTo limit: Instant) -> [GossipLogLine]

    // MARK: Queries

    /// Returns the status in serf's member list. Consul reads this status.
    func listedStatus(of subject: Int, seenBy observer: Int) -> GossipStatus
    /// Returns the number of members in that list, the member itself included.
    func knownCount(by member: Int) -> Int
    /// Returns true while the others reject a member, because they know its name with another address.
    func rejects(_ member: Int) -> Bool
    /// Returns the Lamport time of the next event that a member would broadcast.
    func eventTime(of member: Int) -> UInt64
    func gauges(of member: Int, at now: Instant) -> GossipGauges
    /// Returns the time for which a member's messages have been simulated, and so have been reported as metrics.
    func awakeTime(of member: Int, until time: Instant) -> Duration
    /// Returns the mean round trips to the members that a member probes, or to a sample of them.
    func roundTrips(from member: Int) -> [Duration]
}

/// How one member of a gossip pool sees another (serf's `MemberStatus`).
package enum GossipStatus: Int, Sendable {
    case none, alive, leaving, left, failed
}

/// The settings with which a member's process starts.
package struct GossipProcess: Sendable {
    package var timings: GossipTimings
    /// True if its address differs from that of the previous process.
    package var hasNewAddress = false
    /// True if its tags differ from those of the previous process.
    package var hasNewTags = false
    /// How long it wants the others to remember it after a failure; nil to leave that to them.
    package var reconnectTimeout: Duration?
    /// False if it keeps gossiping when another live member has its name.
    package var resolvesConflicts = true
    /// The Lamport time of the last event in the previous process's snapshot.
    package var lastEventTime: UInt64 = 0
    /// False if it needs no log lines and metrics.
    package var isObserved = true
    /// True if its member list is not read, so that a large pool needn't keep one.
    package var isAggregated = false

    package init(timings: GossipTimings) {
        self.timings = timings
    }
}

/// A message from a member's application to those of all members (serf's user event).
package struct SerfEvent: Equatable, Sendable {
    /// The number of Lamport times for which a member keeps events (serf's `EventBuffer`).
    package static let bufferSize: UInt64 = 512

    package var time: UInt64
    package var name: String
    package var payload: [UInt8]
    /// The bytes that it takes in a packet.
    package var size: Int

    package init(time: UInt64, name: String, payload: [UInt8], size: Int) {
        self.time = time
        self.name = name
        self.payload = payload
        self.size = size
    }
}

/// A report from a pool to its caller.
package enum GossipOutput: Sendable {
    case member(MemberEvent)
    indirect case event(SerfEvent, member: Int)
    /// Only a join can fail.
    case completed(request: Int, ConnectionFailure?)
    case line(GossipLogLine)
    indirect case metric(GossipMetric, member: Int)
}

/// A change in a member's list.
package struct MemberEvent: Equatable, Sendable {
    package let observer: Int
    package let subject: Int
    package let status: GossipStatus
    /// True if the subject stayed alive in the observer's view, and only its tags have changed.
    package let isUpdate: Bool
    /// True if serf lists a member that has joined as leaving, because it remembers an order to leave. The correction
    /// has no event.
    package let hasLeaveIntent: Bool

    package init(
        observer: Int,
        subject: Int,
        status: GossipStatus,
        isUpdate: Bool = false,
        hasLeaveIntent: Bool = false
    ) {
        self.observer = observer
        self.subject = subject
        self.status = status
        self.isUpdate = isUpdate
        self.hasLeaveIntent = hasLeaveIntent
    }
}

/// The reason why an exchange over TCP has failed.
package enum ConnectionFailure: Equatable, Sendable {
    case refused, dialTimedOut, readTimedOut
}

/// A line that memberlist or serf logs.
package struct GossipLogLine: Sendable {
    package enum Message: Equatable, Sendable {
        case suspected, reachedOnlyOverTCP, fallbackPingTimedOut
        case markedFailed(confirmations: Int)
        case refutedSuspicion, refutedVerdict
        case pushPullFailed(ConnectionFailure)
        case reconnecting
    }

    package let message: Message
    package let author: Int
    package let peer: Int
    package let time: Instant

    package init(message: Message, author: Int, peer: Int, time: Instant) {
        self.message = message
        self.author = author
        self.peer = peer
        self.time = time
    }
}

/// Something that memberlist or serf measures.
package enum GossipMetric: Sendable {
    /// A probe has ended. It is direct if it needed no help.
    case probe(since: Instant, isDirect: Bool)
    case pushPull(since: Instant)
    /// The member has accepted news of this kind.
    case alive, suspect, dead
    /// A probe has begun while the health score was above zero.
    case degradedProbe
    /// A suspicion has expired with too few confirmations.
    case degradedTimeout
    /// The traffic since the last such report.
    case traffic(GossipTraffic)
}

package struct GossipTraffic: Sendable {
    package struct Total: Sendable {
        package var count = 0
        package var bytes = 0

        mutating func add(_ size: Int) {
            count += 1
            bytes += size
        }
    }

    package var udpSent = Total(), udpReceived = Total(), tcpSent = Total()
    /// Serf's intents and events.
    package var serfSent = Total(), serfReceived = Total()
    package var connected = 0, accepted = 0

    package init() {}
}

/// The current values of a member's memberlist and serf.
package struct GossipGauges: Sendable {
    /// The number of members in each of memberlist's states. Unlike serf, memberlist soon forgets a member that has
    /// failed or left, and a force-leave doesn't change its state.
    package struct States: Sendable {
        package let time: Instant
        package var alive: Int
        package var suspect = 0
        package var dead = 0
        package var left = 0

        package init(time: Instant, alive: Int = 0) {
            self.time = time
            self.alive = alive
        }
    }

    /// The states at the member's last push/pull exchange. A member that reaches no other keeps its old values.
    package var states: States?
    package private(set) var healthScore = 0
    /// Nil until the first change, which creates the gauge.
    package private(set) var healthScoreChangedAt: Instant?
    /// The Lamport time of the member's next intent.
    package var memberTime: UInt64 = 1
    /// The lengths of the queues of memberlist's news, and of serf's intents and events.
    package var queuedBroadcasts = 0, queuedIntents = 0, queuedEvents = 0

    package init() {}

    package mutating func setHealthScore(_ score: Int, at now: Instant) {
        let score = min(max(0, score), GossipTimings.maxHealthScore)
        if score != healthScore {
            healthScore = score
            healthScoreChangedAt = now
        }
    }
}
