// SPDX-License-Identifier: MIT

/// The interface through which `ParkedQueries` runs reads and delivers their results.
protocol ParkedQueriesDelegate: AnyObject {
    var streams: StreamNetwork { get }

    func view(for read: Read, at agent: Agent, on server: Server, earlierRuns: Int) -> ReadView
    func view(of agent: Agent, as token: String) -> AgentView
    /// Records metrics for a server's reply to callers that share a query, and adds the query metadata.
    func share(
        _ reply: Reply,
        to read: Read,
        from agent: Agent,
        _ server: Server,
        contact: Reply.Contact?,
        among callers: [Caller]
    ) -> SharedReply

    func finish(_ outcome: RequestOutcome, for replyTarget: ReplyTarget)
    func finish(
        _ read: Read,
        with reply: Reply,
        from agent: Agent,
        _ server: Server,
        contact: Reply.Contact?,
        for replyTarget: ReplyTarget
    )
    func respond(from view: MaterializedView, to read: Read, _ caller: Caller, isHit: Bool)
    func afterTokenLookup(at agent: Agent, _ retry: @escaping (Cluster) -> Void)
}

/// A sequence number. Queries wake in the order in which they were parked.
typealias ParkedQueryID = UInt64

/// Parks blocking queries until a change wakes them or their wait time expires.
///
/// A parked query is the equivalent of a goroutine that blocks on a watch set in Consul. Identical requests share one
/// query, and each of their callers is a *waiter* with its own deadline. A `ReadView` or `AgentView` gives a query
/// access to a server's or an agent's state. A `MaterializedView` is unrelated: it belongs to the streaming backend.
final class ParkedQueries {
    unowned var delegate: (any ParkedQueriesDelegate)!

    private let machines: Machines<Cluster>
    private let journal: Journal
    private var queries: [ParkedQueryID: ParkedQuery] = [:]
    private var byDedupKey: [ParkedQuery.DedupKey: ParkedQueryID] = [:]
    private var byWaiter: [RequestID: ParkedQueryID] = [:]
    private var byAgent: [Int: Set<ParkedQueryID>] = [:]
    /// The number of waiters, by `DedupKey.server`.
    private var waiterCounts: [Int: Int] = [:]
    private var watches = WatchIndex()
    private var lastID: ParkedQueryID = 0
    /// Watch keys of agents' local state that have changed since the last wake-up.
    private var touched: [WatchKey] = []
    /// The servers whose state has changed since the last wake-up.
    private var changedServers: [Agent] = []
    /// The callers' deadlines from a checkpoint, kept until their queries are parked again.
    private var restoredDeadlines: [RequestID: Instant] = [:]

    init(on machines: Machines<Cluster>, journal: Journal) {
        self.machines = machines
        self.journal = journal
    }

    private var now: Instant { machines.now }

    var isEmpty: Bool { queries.isEmpty }
    /// The number of client requests that are parked.
    var waiterCount: Int { byWaiter.keys.count { !$0.isFrom(.agent) && !$0.isFrom(.watch) } }

    /// True if a non-blocking read is waiting for the first result of a materialized view.
    var hasPendingViewRead: Bool {
        queries.values.contains { query in
            guard case .view = query.source else { return false }
            return query.minIndex == 0
        }
    }

    func contains(_ id: RequestID) -> Bool {
        byWaiter[id] != nil
    }

    /// Returns the number of callers that wait at a server.
    func count(on server: Int) -> Int {
        waiterCounts[server] ?? 0
    }

    /// Returns true if a query waits for the view.
    func hasQueries(for view: MaterializedView) -> Bool {
        view.queries.contains { queries[$0] != nil }
    }

    // MARK: Parking

    /// Parks a read of a server's state, whose first run in `view` has returned `reply`.
    func park(_ read: Read, after reply: Reply, in view: ReadView, for replyTarget: ReplyTarget, wait: Duration) {
        let caller = replyTarget.caller
        let dedupKey = ParkedQuery.DedupKey(
            agent: caller.agent.number,
            server: view.agent.number,
            target: caller.target + read.bodyKey,
            token: read.options.token,
            format: caller.format,
            minIndex: read.options.minIndex
        )

        let query = query(matching: dedupKey, .read(read, on: view.agent, view.server)) { query in
            query.permissions = view.permissions
            query.wasNotFound = reply.changeStatus == .notFound
            watch(view.watch.keys, for: query)
        }

        query.lastIndex = reply.index
        add(replyTarget, to: query, at: view.agent, wait: wait)
    }

    /// Parks a read of an agent's own state, whose first run in `view` has found no change.
    func park(
        _ run: @escaping (inout AgentView) throws(ConsulError) -> Reply,
        in view: AgentView,
        for caller: Caller,
        wait: Duration
    ) {
        let dedupKey = ParkedQuery.DedupKey(atAgentOf: caller, token: view.token, minIndex: 0)
        let query = query(matching: dedupKey, .agent(caller.agent, as: view.token, run)) { query in
            watch(view.watch.keys, for: query)
        }

        add(ReplyTarget(caller: caller), to: query, at: caller.agent, wait: wait)
    }

    /// Parks a read until a materialized view is newer than its index.
    func park(_ read: Read, on view: MaterializedView, for caller: Caller, wait: Duration) {
        let options = read.options
        let dedupKey = ParkedQuery.DedupKey(atAgentOf: caller, token: options.token, minIndex: options.minIndex)
        let query = query(matching: dedupKey, .view(view, read)) { query in
            view.queries.removeAll { queries[$0] == nil }
            view.queries.append(query.id)
        }

        add(ReplyTarget(caller: caller), to: query, at: caller.agent, wait: wait)
    }

    /// Sends the result of a read on a stream, now and after every change. Such a query has no callers and no deadline.
    func startPublishing(_ read: Read, to stream: SubscriptionStream, of subscriber: Agent) {
        let dedupKey = ParkedQuery.DedupKey(agent: subscriber.number, server: stream.server.number)
        let query = insert(dedupKey, .subscription(stream, read))
        stream.query = query.id
        publish(read, to: stream, query)
    }

    /// Returns the query with this deduplication key, or inserts a new one and passes it to `prepare`.
    private func query(
        matching dedupKey: ParkedQuery.DedupKey,
        _ source: ParkedQuery.Source,
        prepare: (ParkedQuery) -> Void
    ) -> ParkedQuery {
        if let existing = byDedupKey[dedupKey].flatMap({ queries[$0] }) {
            return existing
        }

        let query = insert(dedupKey, source)
        byDedupKey[dedupKey] = query.id
        prepare(query)
        return query
    }

    /// Adds a caller to a query. The timeout runs on the agent that holds the query, so it does not fire while that
    /// agent is frozen.
    private func add(_ replyTarget: ReplyTarget, to query: ParkedQuery, at holder: Agent, wait: Duration) {
        let id = query.id
        let waiter = replyTarget.caller.id
        let end = restoredDeadlines.removeValue(forKey: waiter) ?? now + wait
        let deadline = machines.schedule(at: end, on: holder.machine) { $0.parked.timeOut(waiter, in: id, at: end) }

        query.waiters.append(
            .init(replyTarget: replyTarget, end: end, deadline: deadline, contact: holder.server?.contact(at: now))
        )
        byWaiter[waiter] = id
        waiterCounts[query.dedupKey.server, default: 0] += 1
        journal.recordParked(waiter, now: now)
    }

    // MARK: Waking

    /// True if any state has changed since the last wake-up.
    var hasChanges: Bool { !touched.isEmpty || !changedServers.isEmpty }

    /// Records that an agent's local state has changed, so that calls that block on it wake up.
    func touch(_ key: WatchKey) {
        touched.append(key)
    }

    /// Records that a server's state store has changed, so that its queries are checked at the next wake-up.
    func changed(server: Agent) {
        if !changedServers.contains(where: { $0 === server }) {
            changedServers.append(server)
        }
    }

    /// Runs the queries that watch changed keys of agents' local state.
    func wakeAgentQueries() {
        for query in queries(watching: touched.takeAll()) where isParked(query) {
            rerun(query)
        }
    }

    /// Runs the queries that watch changed keys of servers' state stores.
    func wakeServerQueries() {
        var servers = changedServers.takeAll()
        if servers.count > 1 {
            servers.sort { $0.number < $1.number }
        }

        for agent in servers {
            guard let touched = agent.server?.store.takeTouched() else { continue }
            for query in queries(watching: touched) where query.dedupKey.server == agent.number && isParked(query) {
                rerun(query)
            }
        }
    }

    /// Responds to the queries that wait for a view, if their index satisfies `isDue`.
    ///
    /// - Parameter error: the error to respond with; nil for the view's content.
    func finishQueries(
        of view: MaterializedView,
        _ reason: JournalWakeReason,
        error: ConsulError? = nil,
        where isDue: (_ minIndex: UInt64) -> Bool = { _ in true }
    ) {
        for id in view.queries {
            guard let query = queries[id], case .view(_, let read) = query.source, isDue(query.minIndex) else {
                continue
            }

            view.lastUsed = now
            finish(query, reason) { replyTarget in
                if let error {
                    delegate.finish(.failure(error), for: replyTarget)
                } else {
                    delegate.respond(from: view, to: read, replyTarget.caller, isHit: false)
                }
            }
        }
    }

    /// Runs a query again, and finishes it if there is a change.
    private func rerun(_ query: ParkedQuery) {
        do throws(ConsulError) {
            switch query.source {
            case .read(let read, let agent, let server):
                // A deposed leader can no longer confirm its reads.
                if read.options.consistency == .consistent, !server.isLeader {
                    throw .internal(RaftError.notLeader.message)
                }

                var view = delegate.view(for: read, at: agent, on: server, earlierRuns: query.runs)
                view.permissions = query.permissions
                guard let reply = try run(read, in: &view, for: query) else { return }
                query.permissions = view.permissions
                query.runs += 1
                let contact = server.contact(at: now)
                for index in query.waiters.indices {
                    query.waiters[index].contact = contact
                }

                if shouldWake(reply, for: query) {
                    return finish(query, .key, with: reply)
                }

                query.lastIndex = reply.index
                watch(view.watch.keys, for: query)
            case .agent(let agent, let token, let run):
                var view = delegate.view(of: agent, as: token)
                let reply = try run(&view)
                query.runs += 1
                if reply.changeStatus != .unchanged {
                    return finish(query, .key, with: reply)
                }
                watch(view.watch.keys, for: query)
            case .subscription(let stream, let read):
                publish(read, to: stream, query)
            case .view:
                break
            }
        } catch {
            finish(query, .error) { delegate.finish(.failure(error), for: $0) }
        }
    }

    /// Runs a query's read. Returns nil if the server has to look up the token first. The query then runs again.
    private func run(_ read: Read, in view: inout ReadView, for query: ParkedQuery) throws(ConsulError) -> Reply? {
        do {
            return try read.reply(in: &view)
        } catch {
            guard error == .tokenLookupPending else { throw error }
            watch([], for: query)
            delegate.afterTokenLookup(at: view.agent) { [id = query.id] cluster in
                cluster.parked.queries[id].map(cluster.parked.rerun)
            }
            return nil
        }
    }

    /// Returns true if the reply must wake the callers. `.notFound` and `.unchanged` correspond to the two sentinel
    /// errors in `consul agent/blockingquery`. They also lower a requested index that was too high.
    private func shouldWake(_ reply: Reply, for query: ParkedQuery) -> Bool {
        switch reply.changeStatus {
        case .notFound:
            if query.wasNotFound {
                setMinIndex(max(1, reply.index), of: query)
            }
            query.wasNotFound = true
        case .unchanged:
            setMinIndex(max(1, reply.index), of: query)
        case .changed, .stateUnread:
            break
        }

        return reply.index > query.minIndex
    }

    /// Runs a subscription's read, and sends the result.
    private func publish(_ read: Read, to stream: SubscriptionStream, _ query: ParkedQuery) {
        guard let server = stream.server.server else { return }

        var view = delegate.view(for: read, at: stream.server, on: server, earlierRuns: 0)
        view.watch = WatchSet(isSubscription: true)

        if stream.server.requests.acl.isEnabled {
            view.watchTokens()
        }

        do {
            guard let reply = try run(read, in: &view, for: query) else { return }
            watch(view.watch.keys, for: query)
            query.runs += 1
            guard view.visibleIndexes == nil || view.visibleIndexes != stream.visibleIndexes else { return }

            stream.visibleIndexes = view.visibleIndexes
            delegate.streams.send(.success(Subscription.Update(reply: reply, origin: stream)), on: stream)
        } catch {
            // Older servers don't check the token when it changes. They only make the agent resubscribe.
            let resets = query.runs > 1 && error.status == .forbidden && !server.store.release.has(.streamTokenErrors)
            delegate.streams.send(.failure(resets ? .streamReset : error), on: stream)
        }
    }

    private func finish(_ query: ParkedQuery, _ reason: JournalWakeReason, with reply: Reply) {
        guard let latest = query.waiters.last else { return }

        let shared: SharedReply
        if case .read(let read, let agent, let server) = query.source {
            shared = delegate.share(reply, to: read, from: agent, server, contact: latest.contact, among: query.callers)
        } else {
            shared = SharedReply(reply)
        }

        finish(query, reason) { delegate.finish(.success(shared), for: $0) }
    }

    /// Removes a query, and calls `respond` for each of its callers.
    private func finish(_ query: ParkedQuery, _ reason: JournalWakeReason, respond: (ReplyTarget) -> Void) {
        remove(query)
        for waiter in query.waiters {
            journal.recordWake(waiter.replyTarget.caller.id, reason, now: now)
            machines.cancel(waiter.deadline)
            respond(waiter.replyTarget)
        }
    }

    /// Responds to a caller whose wait has timed out. A retry of the same request may wait beside it, and stays.
    private func timeOut(_ waiter: RequestID, in id: ParkedQueryID, at end: Instant) {
        guard let query = queries[id],
            let entry = query.waiters.first(where: { $0.replyTarget.caller.id == waiter && $0.end == end })
        else {
            return
        }

        let replyTarget = entry.replyTarget
        remove(entry, from: query)
        journal.recordWake(waiter, .timeout, now: now)

        do {
            switch query.source {
            case .read(let read, let agent, let server):
                let view = delegate.view(for: read, at: agent, on: server, earlierRuns: 0)
                let reply = try query.lastReply(to: read, in: view)
                delegate.finish(read, with: reply, from: agent, server, contact: entry.contact, for: replyTarget)
            case .agent(let agent, let token, let run):
                var view = delegate.view(of: agent, as: token)
                delegate.finish(.success(SharedReply(try run(&view))), for: replyTarget)
            case .view(let view, let read):
                delegate.respond(from: view, to: read, replyTarget.caller, isHit: false)
            case .subscription:
                break
            }
        } catch {
            delegate.finish(.failure(error), for: replyTarget)
        }
    }

    // MARK: Ending queries early

    /// The replies that a server's queries would get if their waits ended now. A reply is nil if it would be an error,
    /// or if the query belongs to a subscription.
    typealias LastReplies = [(query: ParkedQueryID, reply: Reply?)]

    func lastReplies(on server: Agent) -> LastReplies {
        all.filter { $0.dedupKey.server == server.number }.map { query in
            guard case .read(let read, let agent, let server) = query.source else { return (query.id, nil) }
            let view = delegate.view(for: read, at: agent, on: server, earlierRuns: query.runs)
            return (query.id, try? query.lastReply(to: read, in: view))
        }
    }

    /// Finishes queries with their previous results, as Consul does when a snapshot replaces the server's state
    /// (`consul agent/blockingquery`, AbandonCh). Clients get the new state with their next query. Subscribers
    /// have to discard their views, and subscribe again.
    func abandon(_ replies: LastReplies) {
        for (id, reply) in replies {
            guard let query = queries[id] else { continue }

            if case .subscription(let stream, _) = query.source {
                delegate.streams.send(.failure(.streamReset), on: stream)
            } else if let reply {
                finish(query, .abandoned, with: reply)
            } else {
                rerun(query)
            }
        }
    }

    /// Finishes a server's queries, as if they had timed out.
    func abandonQueries(on server: Agent) {
        abandon(lastReplies(on: server).filter { $0.reply != nil })
    }

    /// Finishes the queries that wait for an agent's views, as if they had timed out.
    func abandonViewQueries(of agent: Agent) {
        for view in agent.views.all {
            finishQueries(of: view, .abandoned)
        }
    }

    func stopPublishing(to stream: SubscriptionStream) {
        if let id = stream.query.take(), let query = queries[id] {
            remove(query)
        }
    }

    /// Removes a caller without a response. Returns false if it is not parked.
    @discardableResult
    func cancel(_ id: RequestID) -> Bool {
        guard let query = byWaiter[id].flatMap({ queries[$0] }) else { return false }

        for waiter in query.waiters where waiter.replyTarget.caller.id == id {
            machines.cancel(waiter.deadline)
            remove(waiter, from: query)
        }
        return true
    }

    /// Removes the queries that an agent was serving, and those of its own callers, without a response.
    ///
    /// - Returns: the requests of the agent's own callers.
    func cancelAll(at agent: Agent) -> [RequestID] {
        var cancelled: [RequestID] = []
        for query in agent.identity.isServer ? all : queries(receivedBy: agent)
        where query.dedupKey.server == agent.number || query.dedupKey.agent == agent.number {
            for waiter in query.waiters {
                machines.cancel(waiter.deadline)
            }

            cancelled += query.callers.filter { $0.agent === agent }.map(\.id)
            remove(query)
        }

        return cancelled
    }

    /// Returns the requests of a server's own clients that wait in its cache.
    func cachedRequests(at agent: Agent) -> [RequestID] {
        queries(receivedBy: agent).flatMap { query -> [RequestID] in
            guard case .read(let read, let holder, _) = query.source, holder === agent, read.usesCache else {
                return []
            }
            return query.callers.filter(\.isClient).map(\.id)
        }
    }

    // MARK: Checkpoints

    /// The parked client requests with their timeout events, in the order in which they were parked.
    var clientDeadlines: [(id: RequestID, event: EventID)] {
        all.flatMap(\.waiters).filter(\.replyTarget.caller.isClient).map { ($0.replyTarget.caller.id, $0.deadline) }
    }

    /// Restores a request's deadline from a checkpoint. It takes effect when the request is parked again.
    func restoreDeadline(_ deadline: Instant, of id: RequestID) {
        restoredDeadlines[id] = deadline
    }

    // MARK: Lookup tables

    /// All queries. Like the other lists of queries, it is in the order in which they were parked.
    private var all: [ParkedQuery] { queries.keys.sorted().compactMap { queries[$0] } }

    private func queries(receivedBy agent: Agent) -> [ParkedQuery] {
        byAgent[agent.number]?.sorted().compactMap { queries[$0] } ?? []
    }

    private func queries(watching changed: [WatchKey]) -> [ParkedQuery] {
        if queries.isEmpty || changed.isEmpty {
            return []
        }
        return watches.queries(watching: changed).compactMap { queries[$0] }
    }

    private func isParked(_ query: ParkedQuery) -> Bool {
        queries[query.id] != nil
    }

    private func insert(_ dedupKey: ParkedQuery.DedupKey, _ source: ParkedQuery.Source) -> ParkedQuery {
        lastID += 1
        let query = ParkedQuery(id: lastID, dedupKey: dedupKey, source: source)
        queries[query.id] = query
        byAgent[dedupKey.agent, default: []].insert(query.id)
        return query
    }

    /// Replaces the query's watch keys.
    private func watch(_ keys: [WatchKey], for query: ParkedQuery) {
        guard keys != query.watch else { return }
        watches.remove(query.id, watching: query.watch)
        watches.insert(query.id, watching: keys)
        query.watch = keys
    }

    /// Sets the index that a query waits for. If that is lower than the requested one, later callers cannot join.
    private func setMinIndex(_ index: UInt64, of query: ParkedQuery) {
        query.minIndex = index
        if index < query.dedupKey.minIndex, byDedupKey[query.dedupKey] == query.id {
            byDedupKey[query.dedupKey] = nil
        }
    }

    /// Removes a caller from a query, and removes the query if it has no callers left.
    private func remove(_ waiter: ParkedQuery.Waiter, from query: ParkedQuery) {
        let id = waiter.replyTarget.caller.id
        query.waiters.removeAll { $0.deadline == waiter.deadline }
        waiterCounts[query.dedupKey.server]? -= 1
        if byWaiter[id] == query.id, !query.waiters.contains(where: { $0.replyTarget.caller.id == id }) {
            byWaiter[id] = nil
        }
        if query.waiters.isEmpty {
            remove(query)
        }
    }

    private func remove(_ query: ParkedQuery) {
        watch([], for: query)
        for waiter in query.waiters where byWaiter[waiter.replyTarget.caller.id] == query.id {
            byWaiter[waiter.replyTarget.caller.id] = nil
        }

        if queries.removeValue(forKey: query.id) != nil {
            waiterCounts[query.dedupKey.server]? -= query.waiters.count
        }
        byAgent[query.dedupKey.agent]?.remove(query.id)

        if byDedupKey[query.dedupKey] == query.id {
            byDedupKey[query.dedupKey] = nil
        }
    }
}
