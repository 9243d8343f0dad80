// SPDX-License-Identifier: MIT

/// All parked queries, indexed by watch key, deduplication key, caller and agent.
///
/// The queries for a changed key are found with a lookup, without scanning all parked queries.
final class ParkedQueries {
    private var queries: [ParkedQuery.ID: ParkedQuery] = [:]
    private var byDedupKey: [ParkedQuery.DedupKey: ParkedQuery.ID] = [:]
    private var byWaiter: [RequestID: ParkedQuery.ID] = [:]
    private var byAgent: [Int: Set<ParkedQuery.ID>] = [:]
    private var byKey: [WatchKey: Set<ParkedQuery.ID>] = [:]
    /// The number of prefix watches, by prefix length, so that a changed key is only looked up with lengths that are in
    /// use.
    private var prefixLengths: [Int: Int] = [:]
    private var nextID: ParkedQuery.ID = 0
    /// Watch keys of agents' local state that have changed since the last wake-up.
    private var touched: [WatchKey] = []
    /// The servers whose state has changed since the last wake-up.
    private var changedServers: [Int] = []
    /// The callers' deadlines from a checkpoint, kept until their queries are parked again.
    var restoredDeadlines: [RequestID: Instant] = [:]

    var isEmpty: Bool { queries.isEmpty }
    var waiterCount: Int { byWaiter.keys.count { $0.slot != RequestID.internalSlot } }

    func count(on server: Int) -> Int {
        queries.values.reduce(0) { $0 + ($1.dedupKey.server == server ? $1.waiters.count : 0) }
    }

    /// Records that an agent's local state has changed, so that calls that block on it wake up.
    func touch(_ key: WatchKey) {
        touched.append(key)
    }

    func changed(server: Int) {
        if !changedServers.contains(server) {
            changedServers.append(server)
        }
    }

    var hasChanges: Bool { !touched.isEmpty || !changedServers.isEmpty }

    func takeTouched() -> [WatchKey] {
        touched.takeAll()
    }

    func takeChangedServers() -> [Int] {
        changedServers.count == 1 ? changedServers.takeAll() : changedServers.takeAll().sorted()
    }

    subscript(_ id: ParkedQuery.ID) -> ParkedQuery? { queries[id] }

    func query(of waiter: RequestID) -> ParkedQuery? {
        byWaiter[waiter].flatMap { queries[$0] }
    }

    /// Returns the query with this deduplication key, or parks a new one.
    func query(
        matching dedupKey: ParkedQuery.DedupKey,
        _ source: ParkedQuery.Source,
        permissions: QueryPermissions = QueryPermissions(),
        foundNothing: Bool = false,
        watching keys: @autoclosure () -> [WatchKey]
    ) -> ParkedQuery {
        if let known = byDedupKey[dedupKey].flatMap({ queries[$0] }) {
            return known
        }

        let query = add(dedupKey, source, permissions: permissions, foundNothing: foundNothing)
        byDedupKey[dedupKey] = query.id
        watch(keys(), for: query)
        return query
    }

    /// Adds a server's query for a subscription. It has no callers and no deadline.
    func add(subscriber: Int, at server: Int, _ source: ParkedQuery.Source) -> ParkedQuery {
        let dedupKey = ParkedQuery.DedupKey(
            agent: subscriber,
            server: server,
            target: "",
            token: "",
            format: ResponseFormat(),
            minIndex: 0
        )

        return add(dedupKey, source, permissions: QueryPermissions(), foundNothing: false)
    }

    private func add(
        _ dedupKey: ParkedQuery.DedupKey,
        _ source: ParkedQuery.Source,
        permissions: QueryPermissions,
        foundNothing: Bool
    ) -> ParkedQuery {
        nextID += 1
        let query = ParkedQuery(
            id: nextID,
            dedupKey: dedupKey,
            source: source,
            permissions: permissions,
            foundNothingBefore: foundNothing
        )

        queries[query.id] = query
        byAgent[dedupKey.agent, default: []].insert(query.id)
        return query
    }

    /// Sets the index that a query waits for. If that is lower than the requested one, later callers cannot join.
    func setMinIndex(_ index: UInt64, of query: ParkedQuery) {
        query.minIndex = index
        if index < query.dedupKey.minIndex, byDedupKey[query.dedupKey] == query.id {
            byDedupKey[query.dedupKey] = nil
        }
    }

    /// True if a non-blocking read is waiting for the first result of a materialized view.
    var hasPendingViewRead: Bool {
        queries.values.contains { query in
            guard case .view = query.source else { return false }
            return query.minIndex == 0
        }
    }

    func join(_ query: ParkedQuery, replyTarget: ReplyTarget, deadline: EventID) {
        query.waiters.append((replyTarget, deadline))
        byWaiter[replyTarget.caller.id] = query.id
    }

    /// Removes a caller from a query, and removes the query if it has no callers left.
    func leave(_ query: ParkedQuery, waiter: RequestID) {
        byWaiter[waiter] = nil
        query.waiters.removeAll { $0.replyTarget.caller.id == waiter }
        if query.waiters.isEmpty {
            remove(query)
        }
    }

    func remove(_ query: ParkedQuery) {
        unwatch(query)
        for waiter in query.waiters {
            byWaiter[waiter.replyTarget.caller.id] = nil
        }

        queries[query.id] = nil
        byAgent[query.dedupKey.agent]?.remove(query.id)

        if byDedupKey[query.dedupKey] == query.id {
            byDedupKey[query.dedupKey] = nil
        }
    }

    /// Replaces the query's watch keys with those of its latest run.
    func rewatch(_ query: ParkedQuery, keys: [WatchKey]) {
        if keys == query.watch {
            return
        }
        unwatch(query)
        watch(keys, for: query)
    }

    /// Returns the queries that watch any of the changed keys, in the order in which they parked.
    func watching(_ touched: [WatchKey]) -> [ParkedQuery] {
        if queries.isEmpty || touched.isEmpty {
            return []
        }

        var result: Set<ParkedQuery.ID> = []
        for key in touched {
            collect(key, into: &result)
        }

        return result.isEmpty ? [] : result.sorted().compactMap { queries[$0] }
    }

    /// All queries, in the order in which they parked.
    var all: [ParkedQuery] { queries.keys.sorted().compactMap { queries[$0] } }

    /// Returns the queries that an agent has received, in the order in which they parked.
    func received(by agent: Int) -> [ParkedQuery] {
        byAgent[agent]?.sorted().compactMap { queries[$0] } ?? []
    }

    private func collect(_ key: WatchKey, into result: inout Set<ParkedQuery.ID>) {
        if let watchers = byKey[key] {
            result.formUnion(watchers)
        }

        switch key {
        case .kvKey(let key), .kvPrefix(let key):
            collect(prefixesOf: key, into: &result) { .kvPrefix($0) }
        case .record(let table, let key):
            collect(prefixesOf: key, into: &result) { .records(table, prefix: $0) }
        default:
            break
        }
    }

    private func collect(
        prefixesOf key: KVKey,
        into result: inout Set<ParkedQuery.ID>,
        _ watchKey: (KVKey) -> WatchKey
    ) {
        for length in prefixLengths.keys where length <= key.bytes.count {
            if let watchers = byKey[watchKey(key.prefix(length))] {
                result.formUnion(watchers)
            }
        }
    }

    private func watch(_ keys: [WatchKey], for query: ParkedQuery) {
        query.watch = keys
        for key in keys where byKey[key, default: []].insert(query.id).inserted {
            if let length = key.prefixLength {
                prefixLengths[length, default: 0] += 1
            }
        }
    }

    private func unwatch(_ query: ParkedQuery) {
        for key in query.watch where byKey[key]?.remove(query.id) != nil {
            if byKey[key]?.isEmpty == true {
                byKey[key] = nil
            }
            guard let length = key.prefixLength else { continue }
            let count = prefixLengths[length, default: 1] - 1
            prefixLengths[length] = count == 0 ? nil : count
        }

        query.watch = []
    }
}

extension WatchKey {
    /// The length of the watched prefix; nil if the key does not watch a prefix.
    fileprivate var prefixLength: Int? {
        switch self {
        case .kvPrefix(let prefix), .records(_, let prefix): prefix.bytes.count
        default: nil
        }
    }
}

/// A blocking query that waits for a change. Callers with the same request and index share one query, so thousands of
/// watchers of a key cost only one evaluation and one rendering.
final class ParkedQuery {
    /// A sequence number. Queries wake in the order in which they were parked.
    typealias ID = UInt64

    /// The properties of a query that callers must have in common to share it.
    struct DedupKey: Hashable {
        /// The agent that received the call, and the server that handles it. `server` is -1 if the agent handles the
        /// call itself.
        let agent: Int
        let server: Int
        let target: String
        let token: String
        let format: ResponseFormat
        let minIndex: UInt64
    }

    let id: ID
    let dedupKey: DedupKey
    let source: Source
    /// The waiting callers in the order of arrival, each with the event for its deadline.
    var waiters: [(replyTarget: ReplyTarget, deadline: EventID)] = []
    var watch: [WatchKey] = []
    var permissions: QueryPermissions
    var runs = 1
    /// The index of the last run's result. A query that times out responds with this index.
    var lastIndex: UInt64 = 0
    /// The index that a result must exceed. A run that again finds nothing, or finds nothing new, sets this to its own
    /// index.
    var minIndex: UInt64
    var foundNothingBefore: Bool

    /// The work that runs again after a change.
    enum Source {
        case read(Read, on: Agent, Server)
        case agent(as: String, (inout AgentView) throws(ConsulError) -> Reply)
        /// The callers wait for an agent's materialized view, which wakes them directly.
        case view(MaterializedView, Read)
        /// A server sends each result over a stream.
        case subscription(SubscriptionStream, Read)
    }

    init(
        id: ID,
        dedupKey: DedupKey,
        source: Source,
        permissions: QueryPermissions,
        foundNothingBefore: Bool
    ) {
        self.id = id
        self.dedupKey = dedupKey
        self.source = source
        self.permissions = permissions
        minIndex = dedupKey.minIndex
        self.foundNothingBefore = foundNothingBefore
    }
}
