// SPDX-License-Identifier: MIT

/// The server-only part of an agent: its Raft node and its state store.
///
/// This is a class because entries, timers and calls refer to it. Only the cluster's thread may use it.
final class Server {
    let id: ServerID
    let store: StateStore
    var raft: RaftNode<Command>
    /// True if Raft's state must survive the process (`data_dir` without `-dev`).
    let isDurable: Bool
    /// The state of a snapshot that is being installed.
    var incoming: StateSnapshot?
    /// The state at the log's last snapshot. It is sent to followers that lag too far behind, and restored after a
    /// restart.
    var snapshotState: StateSnapshot?
    /// The time of the most recently scheduled snapshot; nil before the first one.
    var snapshotAt: Instant?
    /// The index of the last applied entry, whatever its kind.
    var lastApplied: LogIndex = 0
    /// Committed entries that the server has not applied yet.
    var backlog = Backlog()
    /// Nil once the server has applied the entries that it had on its disk at the start.
    var replay: LogReplay?
    /// The time at which a restarted follower starts to apply entries. Until then, it counts as having heard from the
    /// leader.
    var catchUpStart = Instant(nanoseconds: .min)
    var disk = DiskQueue()
    let transport = RaftTransport()
    /// The number of expired sessions that this server is still trying to destroy.
    var pendingInvalidations = 0
    var transfers: [(Cluster, RaftError?) -> Void] = []

    var timers: [RaftTimer: EventID] = [:]
    /// Callbacks for proposed log entries, by index.
    var proposals: [LogIndex: ClusterCompletion<CommandResult>] = [:]
    /// Callbacks for leadership checks by a quorum.
    var verifications: [VerificationID: ClusterCompletion<Void>] = [:]
    /// Coordinates that wait for the next batch, by node and segment.
    var pendingCoordinates: [KVKey: NodeCoordinate] = [:]
    /// This server's autopilot. Its intervals count from the start of the process.
    var autopilot = AutopilotTracker(startedAt: Instant(nanoseconds: 0))
    /// The latest sample of the server's own catalog and those of its peers (`consul agent/consul/server_overview.go`).
    var overview = PeriodicSample<[Catalog]>(every: Metrics.reportingInterval)
    /// Usage numbers for metrics. They are computed when they are read.
    var usage = PeriodicSample<() -> Usage>(every: Metrics.reportingInterval)
    /// The last Raft role that was counted in the metrics.
    var countedRole = RaftRole.follower
    /// The last leader that the server followed, for the log; nil if there was none.
    var lastLeader: ServerID?
    /// The last recorded status of other datacenters. One without an entry counts as reachable.
    var datacenterStatuses: [String: DatacenterStatus] = [:]
    var leaderGauge = LeaderGauge(startedAt: Instant(nanoseconds: 0))
    var expiryGauge = ExpiryGauge(startedAt: Instant(nanoseconds: 0), election: .zero)
    /// The number of servers in the Raft group, itself included, and the time of the last change. Only a leader updates
    /// it.
    var raftPeers: (count: Int, since: Instant)?
    /// The gauge `rpc.queries_blocking`. Consul sets it when a query begins, but not when one ends.
    var blockingQueries: (count: Int, since: Instant)?
    /// The values that gauges keep after the server has lost its leadership.
    var lastLogAge = Duration.zero
    var lastACLReplication: ACLReplicationStatus?
    /// The index of the last log entry when the process started.
    var firstEntry: LogIndex
    /// The number of log reads at startup: the last entry, then all entries after the snapshot to find configuration
    /// changes, then the same entries again to apply them.
    private let entriesReadAtStart: Int
    /// Nil unless this server is the leader.
    var leadership: Leadership?
    var random: SeededRandom

    init(raft: RaftNode<Command>, isDurable: Bool, release: ConsulRelease, random: SeededRandom) {
        store = StateStore(release)
        id = raft.id
        self.raft = raft
        self.isDurable = isDurable
        self.random = random
        firstEntry = raft.log.lastIndex
        entriesReadAtStart = raft.log.isEmpty ? 0 : 1 + 2 * Int(raft.log.lastIndex - raft.log.snapshotIndex)
    }

    /// True if this server is the leader. It avoids `raft.isLeader`, which would copy the whole node.
    var isLeader: Bool { raft.role == .leader }
    var knowsLeader: Bool { raft.leader != nil }
    var isReplaying: Bool { replay != nil }

    /// Discards the callbacks of all work in flight, without calling them.
    func discardCallbacks() {
        proposals = [:]
        verifications = [:]
        transfers = []
        disk = DiskQueue()
    }

    /// Returns the age of the oldest log entry, which a leader samples every ten seconds.
    func oldestLogAge(at now: Instant) -> Duration {
        guard let since = leadership?.since, now - since >= Metrics.interval else { return lastLogAge }
        // The entry that bootstraps a cluster has no timestamp.
        guard let entry = raft.log[raft.log.firstIndex], entry.index > 1 else { return .zero }

        let sampledAt = now - .nanoseconds((now - since).nanoseconds % Metrics.interval.nanoseconds)
        return max(.zero, sampledAt - entry.proposedAt)
    }

    /// Takes the next sample of the catalogs if it is due.
    func sampleOverview(at now: Instant) {
        overview.catchUp(to: now) { [store] in [store.catalog] + store.imported.all.map(\.catalog) }
    }

    /// Returns the number of entries that the process had written to its log by a time.
    func entriesSinceStart(by time: Instant) -> Int {
        max(0, Int(raft.log.lastIndex(by: time)) - Int(firstEntry))
    }

    /// Returns the number of entries that the process had read from its log by a time.
    ///
    /// - Parameter check: the time of the last check of the log, which read all new entries; nil if there was none.
    func entriesRead(checkedAt check: Instant?) -> Int {
        entriesReadAtStart + (check.map { entriesSinceStart(by: $0) } ?? 0)
    }

    /// Returns the values of the leader headers for a query that runs now.
    func contact(at now: Instant) -> Reply.Contact {
        Reply.Contact(knownLeader: knowsLeader || now < catchUpStart, lastContact: lastContact(at: now))
    }

    /// Returns the time since this server last heard from a leader. It is zero before any contact, and on the leader
    /// itself, where the early return avoids copying the node.
    func lastContact(at now: Instant) -> Duration {
        isLeader ? .zero : raft.timeSinceLastContact(at: now) ?? .zero
    }
}

/// A cache of the states after the most recent log entries, filled by the servers that applied them first.
final class AppliedStateCache {
    typealias Entry = (server: ServerID, index: LogIndex, term: Term, step: StateStore.AppliedEntry)

    /// The number of entries by which a follower can lag and still reuse the leader's state.
    static let capacity = 16
    private var entries: [Entry] = []
    private var highestIndex: LogIndex = 0

    func step(at index: LogIndex, term: Term, in group: RaftConfiguration) -> StateStore.AppliedEntry? {
        // The leader is the first to apply an entry, so its lookups all fail.
        guard index <= highestIndex else { return nil }
        return entries.last { $0.index == index && $0.term == term && group.contains($0.server) }?.step
    }

    /// Empties the cache. Servers that have lost their logs can use an index and a term again, for another entry.
    func removeAll() {
        entries = []
    }

    func add(_ entry: Entry) {
        if entries.count == Self.capacity {
            entries.removeFirst()
        }
        highestIndex = max(highestIndex, entry.index)
        entries.append(entry)
    }
}

/// The rate at which a restarted server applies the entries after its last snapshot.
struct LogReplay {
    /// Consul 1.22.7 took 0.3 to 1.8 s for 2,000 entries, depending on the load of its machine.
    private static let timePerEntry = Duration.microseconds(350)
    /// Real watchers saw 11 to 16 states during a replay of 600 entries, so one event for each entry would be wasted.
    private static let minBatchTime = Duration.milliseconds(25)

    let lastIndex: LogIndex
    let batchSize: LogIndex
    let batchTime: Duration
    /// True if a fault has set the duration.
    let isExtended: Bool
    /// True until the time of the latest batch has passed.
    var isBusy = false

    /// Returns nil if there is nothing to replay.
    ///
    /// - Parameter duration: the time for all entries; nil for the time that Consul would need.
    init?(of log: RaftLog<Command>, taking duration: Duration?) {
        let count = Int64(log.lastIndex - log.snapshotIndex)
        guard count > 0 else { return nil }

        let perEntry = max(1, duration.map { $0.nanoseconds / count } ?? Self.timePerEntry.nanoseconds)
        lastIndex = log.lastIndex
        batchSize = LogIndex(max(1, Self.minBatchTime.nanoseconds / perEntry))
        batchTime = .nanoseconds(perEntry) * batchSize
        isExtended = duration != nil
    }
}

/// Committed entries that a server has not applied yet.
struct Backlog {
    /// The last index and the time of each commit, in ascending order.
    private var marks: [(index: LogIndex, since: Instant)] = []

    var isEmpty: Bool { marks.isEmpty }

    mutating func append(upTo index: LogIndex, at now: Instant) {
        marks.append((index, now))
    }

    /// Returns the last index that was committed before a time, or zero.
    func index(committedBefore time: Instant) -> LogIndex {
        marks.last { $0.since <= time }?.index ?? 0
    }

    var last: LogIndex { marks.last?.index ?? 0 }

    mutating func applied(upTo index: LogIndex) {
        marks.removeAll { $0.index <= index }
    }
}

/// The work that queues up for Raft's main thread while it writes to a slow disk.
struct DiskQueue {
    /// A new entry that waits to be written.
    struct Proposal {
        let number: Int
        let command: Command
        /// The client's request; nil for the cluster's own writes.
        let request: RequestID?
        let completion: ClusterCompletion<CommandResult>
    }

    /// The event that completes the current write; nil if no write is in progress.
    var write: EventID?
    /// The work to run once the current write completes.
    var continuation: (Cluster) -> Void = { _ in }
    /// Messages, timers and calls, oldest first.
    var tasks: ArraySlice<(Cluster) -> Void> = []
    var proposals: [Proposal] = []
    var lastNumber = 0

    var isWriting: Bool { write != nil }
}

/// The object counts of a datacenter (`consul agent/consul/usagemetrics`).
struct Usage {
    let services: ServiceUsage
    let keys: Int
    let peerings: Int
    let configEntries: [(kind: String, count: Int)]
    let servers: Int
    let clients: Int
}

extension Cluster {
    /// Returns the number of blocking queries at a server. A real leader also has its own watch of the mesh gateways,
    /// and each server's watch of the CA roots.
    func blockingQueries(on agent: Agent, _ server: Server) -> Int {
        let roots = agent.configuration.connect.isEnabled ? server.raft.followers.count + 1 : 0
        return parked.count(on: agent.number) + (server.isLeader ? 1 + roots : 0)
    }

    /// Updates a server's usage numbers if they are due. This only copies the tables, which share their storage. They
    /// are counted when metrics are requested.
    func sampleUsage(of agent: Agent) {
        guard agent.configuration.isObserved, let server = agent.server else { return }

        server.usage.catchUp(to: now) {
            let datacenter = agent.identity.datacenter
            let alive = agents.filter {
                $0.identity.datacenter == datacenter && membership.status(of: $0, seenBy: agent) == .alive
            }

            // The closure below must not capture the agents, because they retain the server.
            let servers = alive.count { $0.identity.isServer }
            let clients = alive.count - servers
            let catalog = server.store.catalog
            let entries = server.store.configEntries
            let keys = server.store.kv.pairs.count
            let peerings = server.store.peerings.all.count
            let release = server.store.release
            let kinds = ConfigKind.all(release).map(\.rawValue) + ConfigKind.enterpriseKinds(release)
            return {
                var watch = WatchSet(isRecording: false)
                let counts = Dictionary(grouping: entries.all, by: \.kind.rawValue).mapValues(\.count)
                return Usage(
                    services: catalog.usage(watch: &watch).value,
                    keys: keys,
                    peerings: peerings,
                    configEntries: kinds.map { (kind: $0, count: counts[$0] ?? 0) },
                    servers: servers,
                    clients: clients
                )
            }
        }
    }
}
