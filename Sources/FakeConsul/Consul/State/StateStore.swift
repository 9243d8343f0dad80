// SPDX-License-Identifier: MIT

/// The state of one server: catalog, KV store, sessions and so on. Only `apply` changes it, so two stores that applied
/// the same entries have the same data. Only the times of their lock-delays differ.
///
/// `store.sessions` is short for `store.tables.sessions`.
@dynamicMemberLookup final class StateStore {
    var release: ConsulRelease
    /// The range of the services' virtual IPs, from the server's configuration.
    var virtualRange = VirtualIPs.defaultRange
    /// Exclusivity is unchecked, because mutations of different tables can overlap.
    @exclusivity(unchecked) var tables = StateSnapshot()
    let healthCache = HealthCache()
    let authorizers = AuthorizerCache()
    private var touched: [WatchKey] = []
    /// True until the state is restored from a snapshot. Stores that have applied every entry themselves are identical.
    private(set) var wasNeverRestored = true
    /// How long after its proposal this server applies the current entry. Its lock-delays start only then.
    var applyDelay = Duration.zero

    init(_ release: ConsulRelease = .defaultRelease) {
        self.release = release
    }

    subscript<Table>(dynamicMember table: WritableKeyPath<StateSnapshot, Table>) -> Table {
        @inline(__always) get { tables[keyPath: table] }
        @inline(__always) _modify { yield &tables[keyPath: table] }
    }

    /// Applies one committed entry.
    ///
    /// - Parameters:
    ///   - index: the entry's index in the log. It becomes the modify index of everything that changes.
    ///   - time: the time at which the leader proposed the entry. The store has no other clock.
    func apply(_ command: Command, index: UInt64, at time: Instant) -> CommandResult {
        precondition(index > tables.appliedIndex, "entry \(index) applied after \(tables.appliedIndex)")
        tables.appliedIndex = index
        tables.entryTime = time

        switch command.known(to: release) {
        case .kv(let verb, let pair):
            return apply(verb, pair, index: index)
        case .session(let change):
            return apply(change, index: index)
        case .transaction(let operations):
            return .transaction(transact(operations, index: index))
        case .register(let command):
            return apply(command, index: index)
        case .deregister(let command):
            return apply(command, index: index)
        case .autopilot(let configuration, let isConditional):
            return apply(configuration, isConditional: isConditional, index: index)
        case .acl(let command):
            return apply(command, index: index)
        case .coordinates(let batch):
            return apply(coordinates: batch, index: index)
        case .preparedQuery(let change):
            return apply(change, index: index)
        case .federation(let changes):
            return apply(changes, index: index)
        case .configEntry(let command):
            return apply(command, index: index)
        case .connect(let commands):
            return apply(commands, index: index)
        case .peering(let command):
            return apply(command, index: index)
        case .intention(let command):
            return apply(command, index: index)
        case .manualVIPs(let command):
            return apply(command, index: index)
        }
    }

    /// The state after an entry, for servers that apply the entry later.
    final class AppliedEntry {
        /// Copying all tables costs more than a KV write itself, so KV writes keep only the KV table.
        enum Tables {
            case kv(KVTable)
            indirect case all(StateSnapshot)
        }

        let tables: Tables
        let release: ConsulRelease
        let touched: [WatchKey]
        let result: CommandResult

        /// Applies an entry to a store, and keeps the outcome.
        init(applying command: Command, index: UInt64, at time: Instant, to store: StateStore) {
            let known = store.touched.count
            result = store.apply(command, index: index, at: time)
            tables = if case .kv = command { .kv(store.kv) } else { .all(store.tables) }
            release = store.release
            touched = Array(store.touched[known...])
        }
    }

    /// Adopts the state of another store that was identical before the entry. The two stores then share memory.
    func adopt(_ entry: AppliedEntry, index: UInt64, at time: Instant) -> CommandResult {
        precondition(index > tables.appliedIndex, "entry \(index) adopted after \(tables.appliedIndex)")
        for key in entry.touched {
            touch(key)
        }

        var lockDelays = kv.lockDelays
        switch entry.tables {
        case .kv(let kv):
            tables.kv = kv
            tables.appliedIndex = index
        case .all(let all):
            tables = all
            lockDelays.start(thoseOfEntry: index, in: all.kv.lockDelays, at: time + applyDelay)
            authorizers.removeAll()
        }

        tables.entryTime = time
        kv.lockDelays = lockDelays
        return entry.result
    }

    /// `consul agent/consul/state/autopilot.go`.
    private func apply(
        _ configuration: AutopilotConfiguration,
        isConditional: Bool,
        index: UInt64
    ) -> CommandResult {
        let existing = tables.autopilot
        if isConditional, existing?.modifyIndex != configuration.modifyIndex {
            return .accepted(false)
        }

        tables.autopilot = configuration
        tables.autopilot?.createIndex = existing?.createIndex ?? index
        tables.autopilot?.modifyIndex = index
        return isConditional ? .accepted(true) : .done
    }

    /// The current state, without lock-delays.
    var snapshot: StateSnapshot {
        var snapshot = tables
        snapshot.kv.lockDelays = LockDelays()
        return snapshot
    }

    /// Replaces the state. This wakes no reads: the caller must run all parked queries again.
    func restore(_ snapshot: StateSnapshot) {
        wasNeverRestored = false
        tables = snapshot
        tables.cut(to: release)
        touched.removeAll()
        healthCache.removeAll()
        authorizers.removeAll()
    }

    /// Records a change, so that reads that depend on it wake.
    func touch(_ key: WatchKey) {
        touched.append(key)
        healthCache.invalidate(key)
    }

    /// Returns the keys touched since the last call, in order. They can repeat.
    func takeTouched() -> [WatchKey] {
        touched.takeAll()
    }
}

/// Direct accessors for the most frequently read tables, because key paths are slow in debug builds.
extension StateStore {
    var kv: KVTable {
        @inline(__always) get { tables.kv }
        @inline(__always) _modify { yield &tables.kv }
    }

    var catalog: Catalog {
        @inline(__always) get { tables.catalog }
        @inline(__always) _modify { yield &tables.catalog }
    }

    var acl: ACLTables {
        @inline(__always) get { tables.acl }
        @inline(__always) _modify { yield &tables.acl }
    }

    var configEntries: ConfigEntryTable {
        @inline(__always) get { tables.configEntries }
        @inline(__always) _modify { yield &tables.configEntries }
    }
}

/// The state store's reason for rejecting a change. The message is Consul's.
typealias StateError = FormatError

/// The tables of a state store after a given log entry. Taking a snapshot is cheap, because it shares all unchanged
/// data with the store.
///
/// Snapshots have no lock-delays. As in Consul, only the leader knows them.
struct StateSnapshot: BinaryRecord, Sendable {
    var kv = KVTable()
    var sessions = SessionTable()
    var catalog = Catalog()
    var autopilot: AutopilotConfiguration?
    var acl = ACLTables()
    var coordinates = CoordinateTable()
    var preparedQueries = PreparedQueryTable()
    var federationStates = FederationStateTable()
    var configEntries = ConfigEntryTable()
    var connect = ConnectTable()
    var peerings = PeeringTable()
    var imported = ImportedCatalogs()
    /// The index of the last applied entry, and the time at which it was proposed.
    var appliedIndex: UInt64 = 0
    var entryTime = Instant(nanoseconds: 0)
    /// The lowest index that clients get, even for a table that was never written. It is zero except after a reset.
    var minIndex: UInt64 = 0

    mutating func fields(_ io: inout some BinaryFields) {
        io(&appliedIndex, &entryTime)
        if io.version >= .v5 {
            io(&minIndex)
        }
        io(&kv, &sessions, &catalog)
        io(&autopilot, &acl, &coordinates)
        io(&preparedQueries, &federationStates, &configEntries)
        io(&connect, &peerings, &imported)
    }
}

/// Something that a read depends on or that a write changed. A parked query wakes when one of its keys is touched.
///
/// A write touches every key that covers its change: setting `a/b` touches `kvKey("a/b")`, which also wakes reads of a
/// prefix. A read may watch too much, but never too little. If its index hasn't changed when it wakes, it parks again.
/// `WakeUpLawTests` checks the keys of reads and writes against each other.
enum WatchKey: Hashable, Sendable {
    case kvKey(KVKey)
    /// All keys with a prefix. Only reads use this.
    case kvPrefix(KVKey)
    case table(Table)
    /// One node's record and services, by lowercase node name.
    case node(String)
    /// The health of one service, by its lowercase name: its instances, and their checks and nodes.
    case service(String)
    /// The index of one service, by its lowercase name. It doesn't always rise together with a change of the service's
    /// health: renaming an instance leaves the index of the old name as it is, and removing its old check raises it.
    case serviceIndex(String)
    /// The instances of one service and their nodes, without checks, by lowercase service name.
    case instances(String)
    /// The Connect instances of one service and their nodes, by lowercase service name.
    case connectInstances(String)
    /// One session, by its lowercase ID.
    case session(String)
    /// The sessions of one node, by lowercase node name.
    case nodeSessions(String)
    case record(Table, KVKey)
    /// All records whose keys have a prefix. Only reads use this.
    case records(Table, prefix: KVKey)
    /// The local state of one agent: the service with this ID, or any change for nil.
    case local(agent: Int, service: String?)
    case events(agent: Int)
    case leaf(agent: Int, service: KVKey)

    enum Table: Hashable, Sendable {
        case kv, nodes, services, checks, sessions, coordinates, gatewayServices
        /// The secondary indexes of nodes, services and checks.
        case nodesByMeta, servicesByConnectName, checksByNode, checksByService, checksByStatus
        case preparedQueries, federationStates, configEntries
        case caRoots, caConfiguration, peerings, imported
        case aclTokens, aclPolicies, aclRoles, aclBindingRules, aclAuthMethods
        case meshTopology, virtualIPs, kindNames
    }
}

/// The keys that one run of a read depends on.
struct WatchSet: Sendable {
    private(set) var keys: [WatchKey] = []
    /// False for reads that don't block. They don't need to record keys.
    let isRecording: Bool
    /// True for a subscription. It follows the changes to its result, whereas a blocking query watches indexes and
    /// parts of tables.
    let isSubscription: Bool

    init(isRecording: Bool = true, isSubscription: Bool = false) {
        self.isRecording = isRecording
        self.isSubscription = isSubscription
    }

    @inline(__always) mutating func insert(_ key: @autoclosure () -> WatchKey) {
        if isRecording {
            keys.append(key())
        }
    }
}
