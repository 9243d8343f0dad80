// SPDX-License-Identifier: MIT

/// The requests that have no response yet, and what each is waiting for.
///
/// Blocking queries are in `ParkedQueries`, and calls between agents in `RPCNetwork`.
final class PendingRequests {
    private let machines: Machines<Cluster>
    private let effects: EffectQueue
    private let journal: Journal
    private let parked: ParkedQueries
    private let rpc: RPCNetwork

    /// Client requests that have no response yet.
    private(set) var open: Set<RequestID> = []
    /// Those of them that the agents' own watches have sent. A paused clock doesn't move for them.
    private var watchQueries: Set<RequestID> = []
    /// Requests that wait for another agent's response. The value is the agent that received the request first.
    private var awaiting: [RequestID: Int] = [:]
    /// Client requests that are stalled by a gray failure, in which an agent looks healthy but does not serve requests.
    private var stalled: Set<RequestID> = []
    /// Callers that wait for a server outside the simulation.
    private var relayed: [RequestID: ReplyTarget] = [:]
    /// Writes that wait for an HTTP fetch from outside the simulation, such as an auth method's key set.
    private(set) var fetches = PendingFetches()
    /// Client requests that wait for an agent's own calls, such as a sync or a token lookup.
    private var dependencies: [RequestID: Agent] = [:]
    /// Forwarded requests that wait for their next retry.
    private var pendingRetries: [ObjectIdentifier: ForwardedRequest] = [:]
    /// Callers that wait for the shell to perform an effect, such as connecting to another process.
    private var effectCompletions: [UInt64: (agent: Int, completion: (Cluster, String?) -> Void)] = [:]
    private var lastEffectNumber: UInt64 = 0
    /// The number of requests that agents have made on their own behalf.
    private(set) var internalCount: UInt64 = 0
    /// The agents that have streamed a response, by number.
    private var streamingAgents: [Int: Agent] = [:]
    /// Open requests that continue if their clients hang up, and those whose clients have done so.
    private var ignoringHangUps: Set<RequestID> = []
    private(set) var abandoned: Set<RequestID> = []
    /// The time of the last stream message in flight, or of a reload's next step. A paused clock auto-advances to it.
    private var lastExpectedEvent: Instant?
    /// The time at which the last response that is on a slow link reaches its client.
    private(set) var lastArrival: Instant?

    init(on machines: Machines<Cluster>, effects: EffectQueue, journal: Journal, parked: ParkedQueries, rpc: RPCNetwork)
    {
        self.machines = machines
        self.effects = effects
        self.journal = journal
        self.parked = parked
        self.rpc = rpc
    }

    private var now: Instant { machines.now }

    // MARK: Opening and closing

    /// The open requests, without those of the agents' watches.
    var external: Set<RequestID> { watchQueries.isEmpty ? open : open.subtracting(watchQueries) }

    private func isExternal(_ id: RequestID) -> Bool {
        open.contains(id) && !id.isFrom(.watch)
    }

    func accept(_ id: RequestID) {
        open.insert(id)
        if id.isFrom(.watch) {
            watchQueries.insert(id)
        }
    }

    /// Returns the caller for an agent's internal request, with a new ID.
    func internalCaller(_ agent: Agent, purpose: String) -> Caller {
        internalCount += 1
        let id = RequestID(.agent, serial: internalCount)
        return .internalCaller(agent, id: id, purpose: purpose, at: now)
    }

    /// Removes a request that has been responded to. Returns false if it was not open.
    @discardableResult
    func close(_ id: RequestID) -> Bool {
        if id.isFrom(.watch) {
            watchQueries.remove(id)
        }
        ignoringHangUps.remove(id)
        abandoned.remove(id)
        dependencies[id] = nil
        return open.remove(id) != nil
    }

    /// Closes a client's connection normally, but without a response, or without the rest of it.
    func hangUp(_ id: RequestID) {
        close(id)
        effects.append(.hangUp(id, .emptyReply, Response()))
    }

    /// Notifies the shell that a client's request gets no response, because the agent's process has exited.
    func drop(_ id: RequestID) {
        stalled.remove(id)
        if close(id) {
            effects.append(.drop(id))
        }
    }

    /// Ends all waits at an agent or a service instance whose process has exited, and drops their requests in order.
    func dropWaiting(at number: Int) {
        dependencies = dependencies.filter { $0.value.number != number }
        fetches.removeAll(at: number)
        effectCompletions = effectCompletions.filter { $0.value.agent != number }

        for id in awaiting.filter({ $0.value == number }).keys.sorted(by: { $0.serial < $1.serial }) {
            awaiting[id] = nil
            drop(id)
        }
    }

    /// Drops all requests of an agent whose process has exited, including its blocking queries and streams.
    func processEnded(_ agent: Agent) {
        dropWaiting(at: agent.number)
        parked.cancelAll(at: agent).forEach(drop)
        agent.streams = []
    }

    /// Drops the queries of a server's own clients that go through its cache. At shutdown, the cache is closed first,
    /// and never responds.
    func dropCachedQueries(at agent: Agent) {
        for id in parked.cachedRequests(at: agent) {
            parked.cancel(id)
            drop(id)
        }
    }

    // MARK: Clients that hang up

    /// The number of blocking queries whose clients are still waiting.
    var blockedClientCount: Int { parked.waiterCount - abandoned.count(where: parked.contains) }

    func ignoreHangUp(of id: RequestID) {
        ignoringHangUps.insert(id)
    }

    /// Returns true if a waiting request keeps running after its client has disconnected, until it has a response.
    func outlivesClient(_ id: RequestID) -> Bool {
        ignoringHangUps.contains(id) && (isAwaiting(id) || parked.contains(id))
    }

    /// Records that a request continues without its client.
    func abandon(_ id: RequestID) {
        abandoned.insert(id)
    }

    /// Cancels the request of a client that has closed or half-closed its connection.
    ///
    /// - Returns: true if the request still gets a response, because its write is already in the log or its agent is
    ///   frozen. It then stays open. The client may have closed only its own half of the connection.
    func clientHungUp(_ id: RequestID) -> Bool {
        if open.contains(id), !isAwaiting(id), !parked.contains(id) {
            return true
        }

        close(id)
        stalled.remove(id)
        let awaitedAt = awaiting.removeValue(forKey: id)

        if parked.cancel(id) {
            return false
        }

        for agent in streamingAgents.values where agent.streams.contains(where: { $0.id == id }) {
            agent.streams.removeAll { $0.id == id }
            return false
        }

        return awaitedAt == nil
    }

    // MARK: Waiting for other agents

    /// Records that a request is waiting for another agent.
    func await(_ id: RequestID, at agent: Int) {
        awaiting[id] = agent
    }

    func isAwaiting(_ id: RequestID) -> Bool {
        awaiting[id] != nil
    }

    /// Ends a request's wait. Returns false if it was no longer waiting.
    func endWait(of id: RequestID) -> Bool {
        awaiting.removeValue(forKey: id) != nil
    }

    func stall(_ id: RequestID) {
        stalled.insert(id)
    }

    func resume(_ id: RequestID) {
        stalled.remove(id)
    }

    // MARK: Waiting for a retry

    func addPendingRetry(_ request: ForwardedRequest) {
        pendingRetries[ObjectIdentifier(request)] = request
    }

    func removePendingRetry(_ request: ForwardedRequest) {
        pendingRetries[ObjectIdentifier(request)] = nil
    }

    /// Removes and returns the requests that wait for a retry at an agent, oldest first.
    func takePendingRetries(at agent: Agent) -> [ForwardedRequest] {
        let taken = pendingRetries.values.filter { $0.agent === agent && $0.isCurrent }
        for request in taken {
            removePendingRetry(request)
        }

        return taken.sorted { first, second in
            let firstID = first.replyTarget.caller.id
            let secondID = second.replyTarget.caller.id
            return (first.startedAt, firstID.slot, firstID.serial) < (second.startedAt, secondID.slot, secondID.serial)
        }
    }

    var clientRetryCount: Int { pendingRetries.values.count { isExternal($0.replyTarget.caller.id) } }

    /// Returns true if a client is waiting for a retry at an agent that satisfies `condition`. The retry is either for
    /// the client's own request, or for the sync that the request depends on.
    func hasClientAwaitingRetry(where condition: (Agent) -> Bool) -> Bool {
        guard !open.isEmpty, !pendingRetries.isEmpty else { return false }
        return pendingRetries.values.contains { request in
            let caller = request.replyTarget.caller
            let isAwaited =
                caller.isClient ? isExternal(caller.id) : dependencies.values.contains { $0 === caller.agent }
            return isAwaited && condition(request.agent)
        }
    }

    /// Returns true if one of the agent's internal requests is waiting for a retry.
    func hasInternalRetry(at agent: Agent) -> Bool {
        pendingRetries.values.contains { $0.agent === agent && !$0.replyTarget.caller.isClient }
    }

    // MARK: Waiting for an agent's own calls

    /// Records that a request can't continue before an agent's own calls do. Nil ends that.
    func setDependency(of id: RequestID, onCallsOf agent: Agent?) {
        dependencies[id] = isExternal(id) ? agent : nil
    }

    /// Makes a request wait for the calls of the agent that has received it, until `endLocalWait`.
    func beginLocalWait(of caller: Caller) {
        guard open.contains(caller.id) else { return }
        awaiting[caller.id] = caller.agent.number
        setDependency(of: caller.id, onCallsOf: caller.agent)
    }

    func endLocalWait(of caller: Caller) {
        awaiting[caller.id] = nil
        dependencies[caller.id] = nil
    }

    // MARK: Waiting for the shell

    /// Records that an agent is waiting for the shell to report the result of an effect. The closure is called with the
    /// error, or with nil.
    ///
    /// - Returns: the number that identifies the effect.
    func awaitEffectResult(at agent: Int, then completion: @escaping (Cluster, String?) -> Void) -> UInt64 {
        lastEffectNumber += 1
        effectCompletions[lastEffectNumber] = (agent, completion)
        return lastEffectNumber
    }

    var isAwaitingEffectResults: Bool { !effectCompletions.isEmpty || !fetches.isEmpty }

    /// Removes and returns the completion for an effect whose result the shell has reported.
    func takeEffectCompletion(_ number: UInt64) -> ((Cluster, String?) -> Void)? {
        effectCompletions.removeValue(forKey: number)?.completion
    }

    /// Relays a request to a server outside the simulation.
    func relay(_ request: RelayRequest, for target: ReplyTarget) {
        relayed[target.caller.id] = target
        effects.append(.relay(target.caller.id, request))
    }

    /// Ends a relayed request's wait. Returns nil if it was not waiting.
    func endRelay(of id: RequestID) -> ReplyTarget? {
        relayed.removeValue(forKey: id)
    }

    /// Fetches a document through the shell, unless the agent is already fetching it.
    ///
    /// - Returns: false if the agent has too many fetches. In that case `completion` is never called.
    func fetch(
        _ request: FetchRequest,
        at agent: Int,
        for id: RequestID,
        then completion: @escaping (Cluster, FetchResult) -> Void
    ) -> Bool {
        let admission = fetches.add(request, at: agent, for: id, then: completion)
        if admission == .new {
            effects.append(.fetch(agent: agent, request))
        }
        return admission != .rejected
    }

    /// Ends a fetch, and returns the completions of the requests that waited for it.
    func endFetch(of request: FetchRequest, at agent: Int) -> [(Cluster, FetchResult) -> Void] {
        fetches.end(request, at: agent)
    }

    // MARK: Streamed responses

    /// Sends the head of a response whose body follows until the client hangs up or the write timeout expires.
    func openStream(_ source: StreamSource, head: Response, for caller: Caller) {
        let agent = caller.agent
        agent.streams.append(ResponseStream(source: source, id: caller.id))
        streamingAgents[agent.number] = agent
        close(caller.id)
        effects.append(.begin(caller.id, head))

        if case .metrics(let read) = source {
            scheduleMetrics(of: agent, for: caller.id, read)
        }

        guard let limit = agent.requests.writeTimeout else { return }

        machines.runAfter(limit, at: agent) { cluster in
            guard let index = agent.streams.firstIndex(where: { $0.id == caller.id }) else { return }
            agent.streams.remove(at: index)
            cluster.requests.hangUp(caller.id)
        }
    }

    /// Schedules the metrics of the next interval for a client that streams them.
    private func scheduleMetrics(of agent: Agent, for id: RequestID, _ read: @escaping (Cluster, Agent) -> [UInt8]?) {
        let length = Metrics.interval.nanoseconds
        let next = Instant(nanoseconds: (now.nanoseconds / length + 1) * length)
        machines.schedule(at: next) { [effects] cluster in
            guard agent.streams.contains(where: { $0.id == id }) else { return }
            guard let chunk = read(cluster, agent) else {
                agent.streams.removeAll { $0.id == id }
                return effects.append(.end(id))
            }

            effects.append(.send(id, chunk))
            cluster.requests.scheduleMetrics(of: agent, for: id, read)
        }
    }

    // MARK: Progress

    func expectArrival(at time: Instant) {
        lastArrival = max(time, lastArrival ?? time)
    }

    func expectEvent(at time: Instant) {
        lastExpectedEvent = max(time, lastExpectedEvent ?? time)
    }

    /// Returns true if any client request can make progress. A request cannot make progress while it waits for a
    /// blocking query, a network partition or a server outside the simulation.
    ///
    /// - Parameter includingDelays: true to count requests that wait for a retry or a network timeout, too.
    func canProgress(includingDelays: Bool) -> Bool {
        if let time = lastExpectedEvent, now < time {
            return true
        }
        if includingDelays, parked.hasPendingViewRead {
            return true
        }

        var runnableCount = open.count - watchQueries.count - parked.waiterCount
        if !includingDelays {
            runnableCount -= clientRetryCount + rpc.stuckCallCount(for: external)
            for waits in Dictionary(grouping: dependencies.values, by: \.number).values where hasStuckCall(waits[0]) {
                runnableCount -= waits.count
            }
        }

        runnableCount -= stuckCount + machines.heldCount
        return runnableCount > 0
    }

    /// The number of client requests that cannot make progress by themselves.
    var stuckCount: Int {
        let fetching = fetches.waitingRequests.count { open.contains($0) }
        return stalled.count { !$0.isFrom(.watch) } + fetching + relayed.keys.count { open.contains($0) }
    }

    /// Returns true if one of an agent's own calls waits for a retry or is blocked by a partition.
    private func hasStuckCall(_ agent: Agent) -> Bool {
        hasInternalRetry(at: agent) || rpc.hasStuckCall(of: agent)
    }
}
