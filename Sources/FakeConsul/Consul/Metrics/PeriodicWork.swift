// SPDX-License-Identifier: MIT

/// Background work of a real agent, such as gossip. The simulation skips it, so an idle cluster costs nothing. When
/// metrics are requested, each series gets the count that it would have by then.
struct PeriodicWork: Sendable {
    enum Frequency: Sendable {
        /// Once per interval during an activity.
        case every(Duration, while: Activity)
        /// Once per interval while the agent has peers in a pool, and that pool is settled. At other times, the pool
        /// reports the work itself.
        case whileSettled(Duration, wan: Bool)
        /// Once for each entry that the server wrote to its log.
        case entry
        /// Once for each entry that the server wrote to its log as a leader.
        case ownEntry
        /// Once for each entry that the server read from its log.
        case entryRead
        case garbageCollection
        /// Once for each batch of coordinates that a real leader would write during an activity. Simulated agents don't
        /// send unchanged coordinates, so these entries exist only in the metrics.
        case coordinateBatch(while: Activity)
    }

    let event: Metric.Event
    var values: [String] = []
    let frequency: Frequency
    /// True if there is a series for each other server of the Raft group.
    var isForEachPeer = false
    /// The log format that this work applies to. Servers in dev mode have no log file.
    var format: LogFormat?
    /// Nil for the typical value of the metric.
    var value: Double?

    /// True if the work's count includes the events that the simulation has measured.
    var includesEvents: Bool {
        switch frequency {
        case .coordinateBatch, .whileSettled: false
        default: true
        }
    }

    /// True for the work of gossip in the WAN pool.
    var isOfWAN: Bool { values.last == "wan" }

    private static func gossip(
        _ event: Metric.Event,
        _ wildcardValue: String? = nil,
        lan: Duration,
        wan: Duration,
        _ frequency: (Duration, _ isWAN: Bool) -> Frequency,
        value: Double? = nil
    ) -> [PeriodicWork] {
        [("lan", frequency(lan, false)), ("wan", frequency(wan, true))].map { network, frequency in
            let values = (wildcardValue.map { [$0] } ?? []) + [network]
            return PeriodicWork(event: event, values: values, frequency: frequency, value: value)
        }
    }

    private static func follower(
        _ event: Metric.Event,
        _ interval: Int64,
        _ type: String? = nil
    ) -> PeriodicWork {
        PeriodicWork(
            event: event,
            values: type.map { [$0] } ?? [],
            frequency: .every(.milliseconds(interval), while: .following)
        )
    }

    private static func leader(_ event: Metric.Event, _ interval: Int64) -> PeriodicWork {
        PeriodicWork(
            event: event,
            frequency: .every(.milliseconds(interval), while: .leadingOthers),
            isForEachPeer: true
        )
    }

    private static func file(
        _ event: Metric.Event,
        _ values: [String] = [],
        _ frequency: Frequency = .entry,
        _ value: Double? = nil
    ) -> PeriodicWork {
        PeriodicWork(event: event, values: values, frequency: frequency, format: .boltDB, value: value)
    }

    private static func wal() -> [PeriodicWork] {
        let check = Frequency.every(verificationInterval, while: .replicating)
        let all: [(Metric.Event, String, Frequency, Double)] = [
            (.walStatistics, "log_appends", .entry, 1),
            (.walStatistics, "log_entries_written", .entry, 1),
            (.walStatistics, "log_entry_bytes_written", .entry, 350),
            (.walStatistics, "log_entries_read", .entryRead, 1),
            (.walStatistics, "log_entry_bytes_read", .entryRead, 350),
            (.logVerifier, "checkpoints_written", check, 1),
            (.logVerifier, "ranges_verified", check, 1),
        ]

        return all.map { PeriodicWork(event: $0, values: [$1], frequency: $2, format: .wal, value: $3) }
    }

    static let verificationInterval = Duration.seconds(60)

    private static func fileStatistics() -> [PeriodicWork] {
        let everyFiveSeconds = Frequency.every(.seconds(5), while: .serving)
        let perEntry = [("cursorCount", 3.5), ("nodeCount", 3), ("spill", 3), ("write", 5)]
        return perEntry.map { file(.boltStatistics, [$0], .entry, $1) }
            + ["nodeDeref", "rebalance", "split"].map {
                file(.boltStatistics, [$0], everyFiveSeconds, $0 == "split" ? 1 : 0)
            }
            + ["rebalance", "spill", "write"].map {
                file(.boltTime, [$0], everyFiveSeconds, $0 == "write" ? 0.6 : 0.01)
            }
    }

    /// The intervals are those of memberlist, serf and hashicorp/raft, or were measured.
    static let all: [PeriodicWork] = gossipWork() + runtimeAndRaftWork() + fileStatistics() + wal() + coordinateWork()

    /// The work of gossip whose duration depends on the links.
    static let gossipRoundTrips = all.filter { $0.event == .memberlistProbe || $0.event == .memberlistPushPull }

    private static func coordinateWork() -> [PeriodicWork] {
        [
            PeriodicWork(event: .raftApply, frequency: .coordinateBatch(while: .leading), value: 1),
            PeriodicWork(event: .raftCommitTime, frequency: .coordinateBatch(while: .leading)),
            PeriodicWork(event: .raftDispatchLog, frequency: .coordinateBatch(while: .leading)),
            PeriodicWork(event: .raftEnqueue, frequency: .coordinateBatch(while: .leading)),
            PeriodicWork(event: .raftAppendEntriesStore, frequency: .coordinateBatch(while: .following)),
            PeriodicWork(event: .raftAppendEntriesProcess, frequency: .coordinateBatch(while: .following)),
            PeriodicWork(event: .raftFSMApply, frequency: .coordinateBatch(while: .replicating)),
            PeriodicWork(event: .fsmCoordinates, frequency: .coordinateBatch(while: .replicating)),
        ]
    }

    private static func gossipWork() -> [PeriodicWork] {
        let listening = { (interval: Duration, wan: Bool) in
            Frequency.every(interval, while: wan ? .listeningOnWAN : .running)
        }
        let joined = Frequency.whileSettled

        var work = gossip(.memberlistGossip, lan: .milliseconds(200), wan: .milliseconds(500), listening)
        work += gossip(.memberlistBroadcasts, lan: .seconds(30), wan: .seconds(30), listening)
        for queue in ["Event", "Intent", "Query"] {
            work += gossip(.serfQueue, queue, lan: .seconds(30), wan: .seconds(30), listening)
        }

        work += gossip(.memberlistProbe, lan: .seconds(1), wan: .seconds(5), joined)
        work += gossip(.serfCoordinate, lan: .seconds(1), wan: .seconds(5), joined)
        work += gossip(.memberlistPushPull, lan: .seconds(30), wan: .seconds(60), joined)
        for (name, value) in [("accept", 1.0), ("connect", 1.0), ("sent", 740.0)] {
            work += gossip(.memberlistTCP, name, lan: .seconds(30), wan: .seconds(60), joined, value: value)
        }
        for name in ["received", "sent"] {
            work += gossip(.memberlistUDP, name, lan: .milliseconds(480), wan: .milliseconds(2500), joined, value: 107)
        }
        return work
    }

    private static func runtimeAndRaftWork() -> [PeriodicWork] {
        [
            PeriodicWork(event: .runtimePause, frequency: .garbageCollection, value: Double(RuntimeGauges.pause)),
            PeriodicWork(event: .raftMainSaturation, frequency: .every(.milliseconds(1400), while: .serving)),
            PeriodicWork(event: .raftFSMSaturation, frequency: .every(.seconds(3), while: .serving)),
            PeriodicWork(
                event: .raftLastContact,
                frequency: .every(.milliseconds(230), while: .leadingOthers)
            ),
            leader(.raftHeartbeat, 150),
            leader(.raftHeartbeatByName, 150),
            leader(.raftReplication, 66),
            leader(.raftReplicationByName, 66),
            PeriodicWork(event: .raftReplicated, frequency: .ownEntry, isForEachPeer: true, value: 1),
            PeriodicWork(event: .raftReplicatedByName, frequency: .ownEntry, isForEachPeer: true, value: 1),
            follower(.raftAppendEntries, 46),
            follower(.raftProcessHeartbeat, 150),
            follower(.raftRPCType, 46),
            follower(.raftRPCDecode, 66, "AppendEntries"),
            follower(.raftRPCDecode, 150, "Heartbeat"),
            follower(.raftRPCEnqueue, 66, "AppendEntries"),
            follower(.raftRPCEnqueue, 150, "Heartbeat"),
            follower(.raftRPCRespond, 66, "AppendEntries"),
            follower(.raftRPCRespond, 150, "Heartbeat"),
            file(.boltStore),
            file(.boltCapacity, [], .entry, 1800),
            file(.boltSize, ["logSize"], .entry, 230),
            file(.boltSize, ["logBatchSize"], .entry, 230),
            file(.boltSize, ["logsPerBatch"], .entry, 1),
            file(.boltReads, [], .every(.seconds(5), while: .serving), 1),
            file(.boltRead, [], .entryRead),
        ]
    }
}

/// An ongoing activity of an agent, which determines the rate of its periodic work.
enum Activity: Int, CaseIterable, Sendable {
    case running
    case serving
    /// There has been another member in the pool.
    case inLAN, inWAN
    /// The agent is a server whose WAN port is enabled.
    case listeningOnWAN
    case leading
    /// The server leads, and reaches at least one follower.
    case leadingOthers
    case following
    case replicating
}

struct Stopwatch: Sendable {
    private var total = Duration.zero
    private var since: Instant?
    private var isSuspended = false
    private(set) var isRunning = false

    mutating func set(_ isRunning: Bool, at now: Instant) {
        self.isRunning = isRunning
        update(at: now)
    }

    mutating func setSuspended(_ isSuspended: Bool, at now: Instant) {
        self.isSuspended = isSuspended
        update(at: now)
    }

    private mutating func update(at now: Instant) {
        let counts = isRunning && !isSuspended
        guard counts != (since != nil) else { return }
        total = elapsed(at: now)
        since = counts ? now : nil
    }

    func elapsed(at time: Instant) -> Duration {
        total + (since.map { max(.zero, time - $0) } ?? .zero)
    }
}
