// SPDX-License-Identifier: MIT

/// The requests that have no answer yet, and what they wait for.
///
/// Blocking queries are in `ParkedQueries`, and calls between agents in `RPCNetwork`.
struct RequestBook {
    /// Clients' requests that have no answer yet.
    private(set) var open: Set<RequestID> = []
    /// Requests that wait for another agent's answer. The value is the agent that received the request first.
    private var awaiting: [RequestID: Int] = [:]
    /// Clients' requests that gray agents have stalled.
    private var stalled: Set<RequestID> = []
    /// Callers that wait for a server outside the simulation.
    private var relayed: [RequestID: ReplyTarget] = [:]
    /// Writes that wait for a document from outside the simulation.
    var fetches = PendingFetches()
    /// Requests that wait until an agent has written its services and checks to the catalog.
    var localWaits = LocalWaits()
    private var paused: [ObjectIdentifier: ForwardedRequest] = [:]
    /// True if agents of other processes may join. Then an unknown address is worth a question to the shell.
    var meetsProcesses = false
    /// Callers that wait until the shell has carried out an effect, such as a meeting with another process.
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

    /// Returns the ID for a request of an agent itself.
    mutating func takeInternalID() -> RequestID {
        internalCount += 1
        return RequestID(slot: RequestID.internalSlot, serial: internalCount)
    }

    /// Notes that an agent waits for the shell's report on an effect. The closure gets the error, or nil.
    ///
    /// - Returns: the number for the effect.
    mutating func awaitReport(at agent: Int, then proceed: @escaping (String?) -> Void) -> UInt64 {
        lastReport += 1
        reports[lastReport] = (agent, proceed)
        return lastReport
    }

    var awaitsReports: Bool { !reports.isEmpty || !fetches.isEmpty }

    mutating func reported(_ number: UInt64) -> ((String?) -> Void)? {
        reports.removeValue(forKey: number)?.proceed
    }

    mutating func accept(_ id: RequestID) {
        open.insert(id)
    }

    /// Removes a request that has its answer. Returns false if it was not open.
    @discardableResult
    mutating func close(_ id: RequestID) -> Bool {
        ignoringHangUps.remove(id)
        abandoned.remove(id)
        return open.remove(id) != nil
    }

    /// Removes a request whose client has gone. Returns true if it waited for another agent.
    mutating func forget(_ id: RequestID) -> Bool {
        close(id)
        stalled.remove(id)
        if let agent = awaiting[id] {
            localWaits.remove(id, at: agent)
        }
        return awaiting.removeValue(forKey: id) != nil
    }

    /// The number of clients' requests that cannot make progress by themselves.
    var stuckCount: Int {
        let fetching = fetches.waitingRequests.count { open.contains($0) }
        return stalled.count + fetching + relayed.keys.count { open.contains($0) }
    }

    /// Notes that a request waits for another agent.
    mutating func await(_ id: RequestID, at agent: Int) {
        awaiting[id] = agent
    }

    func isAwaiting(_ id: RequestID) -> Bool {
        awaiting[id] != nil
    }

    /// Ends the wait of a request. Returns false if it no longer waited.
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

    /// Returns true if a client waits for a retry at an agent that meets the condition: of its own request, or of the
    /// sync that its request needs.
    func hasClientAwaitingRetry(where condition: (Agent) -> Bool) -> Bool {
        guard !open.isEmpty, !paused.isEmpty else { return false }
        return paused.values.contains { request in
            let caller = request.replyTarget.caller
            let isAwaited = caller.isClient ? open.contains(caller.id) : localWaits.byAgent[caller.agent.number] != nil
            return isAwaited && condition(request.agent)
        }
    }

    /// Returns true if a request of the agent itself waits for a retry.
    func hasPaused(of agent: Agent) -> Bool {
        paused.values.contains { $0.agent === agent && !$0.replyTarget.caller.isClient }
    }
}

/// The requests that wait for agents' syncs. They continue in one order, but only changed agents are searched.
struct LocalWaits {
    enum Condition {
        /// The end of the sync that the request has begun.
        case sync(ticket: UInt64)
        /// The agent's lock, to read. As with Go's `RWMutex`, waiting readers get it before the next sync does, so they
        /// only wait for the sync that was running when they came.
        case readLock(endedSyncs: UInt64)
        /// The agent's lock, to change something.
        case writeLock
    }

    final class Wait {
        let caller: Caller
        let condition: Condition
        let proceed: () throws(ConsulError) -> Void
        /// The place among all waits: those for a sync, newest first, then readers and writers, oldest first.
        fileprivate var rank = 0

        init(
            _ caller: Caller,
            for condition: Condition,
            then proceed: @escaping () throws(ConsulError) -> Void
        ) {
            self.caller = caller
            self.condition = condition
            self.proceed = proceed
        }

        var isOver: Bool {
            switch condition {
            case .sync(let ticket):
                caller.agent.local.syncs.isDone(ticket)
            case .readLock(let ended):
                !caller.agent.local.isHeld || caller.agent.local.syncs.endedCount != ended
            case .writeLock:
                !caller.agent.local.isHeld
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
        var place = byAgent[agent]?.count ?? 0
        switch wait.condition {
        case .sync:
            wait.rank = -count
            place = 0
        case .readLock:
            wait.rank = count
            place = byAgent[agent]?.firstIndex(where: \.isWriter) ?? place
        case .writeLock:
            wait.rank = Int.max / 2 + count
        }

        byAgent[agent, default: []].insert(wait, at: place)
    }

    /// Notes that an agent's syncs may have advanced.
    mutating func changed(_ agent: Int) {
        if byAgent[agent] != nil {
            changedAgents.insert(agent)
        }
    }

    /// Removes and returns the first wait that is over.
    mutating func takeNext() -> Wait? {
        var next: Wait?
        for agent in changedAgents {
            // If the first writer cannot continue, none can.
            guard let wait = byAgent[agent]?.first(where: { $0.isWriter || $0.isOver }),
                wait.isOver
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
        guard let place = byAgent[agent]?.firstIndex(where: { $0.caller.id == id }) else { return }
        byAgent[agent]?.remove(at: place)
        if byAgent[agent]?.isEmpty == true {
            removeAll(at: agent)
        }
    }

    mutating func removeAll(at agent: Int) {
        byAgent[agent] = nil
    }
}
