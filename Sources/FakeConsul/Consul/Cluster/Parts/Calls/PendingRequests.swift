// SPDX-License-Identifier: MIT

/// The requests that have no response yet, and what each is waiting for.
///
/// Blocking queries are in `ParkedQueries`, and calls between agents in `RPCNetwork`.
struct PendingRequests {
    /// Client requests that have no response yet.
    private(set) var open: Set<RequestID> = []
    /// Requests that wait for another agent's response. The value is the agent that received the request first.
    private var awaiting: [RequestID: Int] = [:]
    /// Client requests that are stalled by an agent with a gray failure.
    private var stalled: Set<RequestID> = []
    /// Callers that wait for a server outside the simulation.
    private var relayed: [RequestID: ReplyTarget] = [:]
    /// Writes that wait for a document from outside the simulation.
    var fetches = PendingFetches()
    /// Requests that wait until an agent has written its services and checks to the catalog.
    var localWaits = LocalWaits()
    private var paused: [ObjectIdentifier: ForwardedRequest] = [:]
    /// True if agents of other processes may join. In that case, the shell tries to connect to unknown addresses.
    var isMultiProcess = false
    /// Callers that wait for the shell to perform an effect, such as connecting to another process.
    private var reports: [UInt64: (agent: Int, proceed: (String?) -> Void)] = [:]
    private var lastReport: UInt64 = 0
    private(set) var internalCount: UInt64 = 0
    /// The agents that have streamed a response.
    var streamingAgents: Set<Int> = []
    var lastBody = LastBody()
    /// Open requests that continue if their clients hang up, and those whose clients have done so.
    private var ignoringHangUps: Set<RequestID> = []
    private(set) var abandoned: Set<RequestID> = []
    /// The arrival time of the last message of a subscription for which a paused clock advances.
    private(set) var lastStreamArrival: Instant?

    mutating func expectStreamMessage(at time: Instant) {
        lastStreamArrival = max(time, lastStreamArrival ?? time)
    }

    mutating func ignoreHangUp(of id: RequestID) {
        ignoringHangUps.insert(id)
    }

    func ignoresHangUp(of id: RequestID) -> Bool {
        ignoringHangUps.contains(id)
    }

    /// Records that a request continues without its client.
    mutating func abandon(_ id: RequestID) {
        abandoned.insert(id)
    }

    /// Returns a new ID for an agent's internal request.
    mutating func takeInternalID() -> RequestID {
        internalCount += 1
        return RequestID(slot: RequestID.internalSlot, serial: internalCount)
    }

    /// Records that an agent is waiting for the shell to report the result of an effect. The closure is called with the
    /// error, or with nil.
    ///
    /// - Returns: the number that identifies the effect.
    mutating func awaitReport(at agent: Int, then completion: @escaping (String?) -> Void) -> UInt64 {
        lastReport += 1
        reports[lastReport] = (agent, completion)
        return lastReport
    }

    var awaitsReports: Bool { !reports.isEmpty || !fetches.isEmpty }

    mutating func reported(_ number: UInt64) -> ((String?) -> Void)? {
        reports.removeValue(forKey: number)?.proceed
    }

    mutating func accept(_ id: RequestID) {
        open.insert(id)
    }

    /// Removes a request that has been responded to. Returns false if it was not open.
    @discardableResult
    mutating func close(_ id: RequestID) -> Bool {
        ignoringHangUps.remove(id)
        abandoned.remove(id)
        return open.remove(id) != nil
    }

    /// Removes a request whose client has disconnected. Returns true if it was waiting for another agent.
    mutating func forget(_ id: RequestID) -> Bool {
        close(id)
        stalled.remove(id)
        if let agent = awaiting[id] {
            localWaits.remove(id, at: agent)
        }
        return awaiting.removeValue(forKey: id) != nil
    }

    /// The number of client requests that cannot make progress by themselves.
    var stuckCount: Int {
        let fetching = fetches.waitingRequests.count { open.contains($0) }
        return stalled.count + fetching + relayed.keys.count { open.contains($0) }
    }

    /// Records that a request is waiting for another agent.
    mutating func await(_ id: RequestID, at agent: Int) {
        awaiting[id] = agent
    }

    func isAwaiting(_ id: RequestID) -> Bool {
        awaiting[id] != nil
    }

    /// Ends a request's wait. Returns false if it was no longer waiting.
    mutating func arrived(_ id: RequestID) -> Bool {
        awaiting.removeValue(forKey: id) != nil
    }

    /// Ends all waits of an agent. Returns the IDs of the requests that it received, in order.
    mutating func endWaits(at agent: Int) -> [RequestID] {
        let ended = awaiting.filter { $0.value == agent }.keys.sorted { $0.serial < $1.serial }
        for id in ended {
            awaiting[id] = nil
        }

        localWaits.removeAll(at: agent)
        fetches.removeAll(at: agent)
        reports = reports.filter { $0.value.agent != agent }
        return ended
    }

    mutating func stall(_ id: RequestID) {
        stalled.insert(id)
    }

    mutating func resume(_ id: RequestID) {
        stalled.remove(id)
    }

    mutating func relay(_ target: ReplyTarget) {
        relayed[target.caller.id] = target
    }

    mutating func relayed(_ id: RequestID) -> ReplyTarget? {
        relayed.removeValue(forKey: id)
    }

    mutating func pause(_ request: ForwardedRequest) {
        paused[ObjectIdentifier(request)] = request
    }

    mutating func retry(_ request: ForwardedRequest) {
        paused[ObjectIdentifier(request)] = nil
    }

    /// Removes and returns the requests that wait for a retry at an agent, oldest first.
    mutating func takePaused(at agent: Agent) -> [ForwardedRequest] {
        let taken = paused.values.filter { $0.agent === agent && $0.isCurrent }
        for request in taken {
            retry(request)
        }

        return taken.sorted { first, second in
            let firstID = first.replyTarget.caller.id
            let secondID = second.replyTarget.caller.id
            return (first.startedAt, firstID.slot, firstID.serial) < (second.startedAt, secondID.slot, secondID.serial)
        }
    }

    var pausedClients: Int { paused.values.count { $0.replyTarget.caller.isClient } }

    /// Returns true if a client is waiting for a retry at an agent that satisfies `condition`. The retry is either for
    /// the client's own request, or for the sync that the request depends on.
    func hasClientAwaitingRetry(where condition: (Agent) -> Bool) -> Bool {
        guard !open.isEmpty, !paused.isEmpty else { return false }
        return paused.values.contains { request in
            let caller = request.replyTarget.caller
            let isAwaited = caller.isClient ? open.contains(caller.id) : localWaits.byAgent[caller.agent.number] != nil
            return isAwaited && condition(request.agent)
        }
    }

    /// Returns true if one of the agent's internal requests is waiting for a retry.
    func hasPaused(of agent: Agent) -> Bool {
        paused.values.contains { $0.agent === agent && !$0.replyTarget.caller.isClient }
    }
}

/// The requests that wait for agents' anti-entropy syncs. They resume in one global order, but only agents that have
/// changed are searched.
struct LocalWaits {
    enum Condition {
        /// The completion of the sync that the request started.
        case sync(ticket: UInt64)
        /// The agent's read lock. As with Go's `RWMutex`, waiting readers acquire it before the next sync does, so they
        /// only wait for the sync that was running when they arrived.
        case readLock(endedSyncs: UInt64)
        /// The agent's write lock.
        case writeLock
    }

    final class Wait {
        let caller: Caller
        let condition: Condition
        let completion: () throws(ConsulError) -> Void
        /// The position among all waits: first those for a sync, newest first, then readers and writers, oldest first.
        fileprivate var rank = 0

        init(
            _ caller: Caller,
            for condition: Condition,
            then completion: @escaping () throws(ConsulError) -> Void
        ) {
            self.caller = caller
            self.condition = condition
            self.completion = completion
        }

        var isSatisfied: Bool {
            switch condition {
            case .sync(let ticket):
                caller.agent.local.syncs.isDone(ticket)
            case .readLock(let ended):
                !caller.agent.local.isLocked || caller.agent.local.syncs.endedCount != ended
            case .writeLock:
                !caller.agent.local.isLocked
            }
        }

        fileprivate var isWriter: Bool {
            if case .writeLock = condition {
                true
            } else {
                false
            }
        }
    }

    /// Sorted by rank.
    private(set) var byAgent: [Int: [Wait]] = [:]
    private var changedAgents: Set<Int> = []
    private var count = 0

    mutating func add(_ wait: Wait) {
        count += 1
        let agent = wait.caller.agent.number
        var position = byAgent[agent]?.count ?? 0
        switch wait.condition {
        case .sync:
            wait.rank = -count
            position = 0
        case .readLock:
            wait.rank = count
            position = byAgent[agent]?.firstIndex(where: \.isWriter) ?? position
        case .writeLock:
            wait.rank = Int.max / 2 + count
        }

        byAgent[agent, default: []].insert(wait, at: position)
    }

    /// Records that an agent's syncs may have advanced.
    mutating func changed(_ agent: Int) {
        if byAgent[agent] != nil {
            changedAgents.insert(agent)
        }
    }

    /// Removes and returns the first wait whose condition is met.
    mutating func takeNext() -> Wait? {
        var next: Wait?
        for agent in changedAgents {
            // If the first writer cannot continue, none can.
            guard let wait = byAgent[agent]?.first(where: { $0.isWriter || $0.isSatisfied }),
                wait.isSatisfied
            else {
                changedAgents.remove(agent)
                continue
            }

            if wait.rank < next?.rank ?? .max {
                next = wait
            }
        }

        if let next {
            remove(next.caller.id, at: next.caller.agent.number)
        }

        return next
    }

    mutating func remove(_ id: RequestID, at agent: Int) {
        guard let position = byAgent[agent]?.firstIndex(where: { $0.caller.id == id }) else { return }
        byAgent[agent]?.remove(at: position)
        if byAgent[agent]?.isEmpty == true {
            removeAll(at: agent)
        }
    }

    mutating func removeAll(at agent: Int) {
        byAgent[agent] = nil
    }
}
