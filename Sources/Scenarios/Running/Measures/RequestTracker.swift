// SPDX-License-Identifier: MIT

import FakeConsul

/// Follows the requests of the user's programs to Consul, and their locks.
final class RequestTracker {
    /// The locks, with their holders in place of the agents.
    private(set) var locks: [Timeline.Span] = []

    private unowned let run: RunningScenario
    private var recorded: [RequestEvent] = []
    /// The events from before the scenario, whose clock has no origin until it starts.
    private var early: [(event: RequestEvent, at: Instant)] = []
    private var lastArrival: UInt64 = 0
    /// The position in `locks` of each lock that is held.
    private var heldLocks: [ClusterInspector.HeldLock: Int] = [:]
    private var indexesOfLocks: [UInt64] = []
    /// The agents that have got a request whose sender is unknown.
    private var agentsWithoutSender: Set<String> = []

    private static let maxEvents = 2_000_000

    private var testbed: Testbed { run.testbed }

    init(_ run: RunningScenario) {
        self.run = run
        lastArrival = testbed.journal.newestRequest
        // The journal calls its observers while it changes a record, and must not be read until that is done.
        let observer = run.ifAlive { [unowned self] (request: JournalEntry) in
            self.run.after(.zero) { self.record(request) }
        }
        testbed.journal.observeRequests(observer)
    }

    /// The requests from the programs' start until the scenario's end. The `load` of each is the index of its replica.
    var events: [RequestEvent] {
        recordArrivals()
        return recorded
    }

    /// Returns the reason why `events` may lack requests of these replicas since a time; nil if it has all.
    func gap(for replicas: Range<Int>, since start: Instant?) -> Gap? {
        guard recorded.count < Self.maxEvents else {
            return Gap(
                .pass,
                LimitationEncounter(.capacity, "the programs sent more than \(Self.maxEvents / 2) requests")
            )
        }

        let own = run.programs?.replicas[replicas] ?? []
        let problem: String
        if run.programs?.isVirtual == false,
            own.contains(where: { agentsWithoutSender.contains(testbed.agents[$0.agent].name) })
        {
            problem = "its agent has got DNS queries or requests whose sender is unknown: use virtual time"
        } else if own.allSatisfy({ $0.firstRequest == nil }) {
            return Gap(.pass, "no request to Consul is known to come from it")
        } else if testbed.journal.mayLackRefusals(since: start, until: nil) {
            problem = "a real port can't count the connections that it refuses"
        } else {
            return nil
        }
        return Gap(.pass, LimitationEncounter(.uncountedRequests, problem))
    }

    /// Returns the times of the scenario's requests that have no response, and are no blocking queries.
    ///
    /// - Parameter replicas: their senders; nil for all.
    func openRequests(of replicas: Range<Int>? = nil) -> [Duration] {
        let end = run.timeSoFar.upperBound
        let open = testbed.journal.openRequests.filter { time, process in
            time < end && sender(named: process).map { replicas?.contains($0) ?? true } == true
        }
        return open.map { $0.at - run.startedAt }.sorted()
    }

    /// Call it when the scenario's clock has started.
    func begin() {
        for (event, time) in early.takeAll() {
            append(event, at: time)
        }
    }

    /// A command has no process in the cluster, so it is the sender of all other requests.
    private func sender(named process: String?) -> Int? {
        let name = process ?? run.programs?.command?.name
        return run.programs?.replicas.firstIndex { $0.name == name }
    }

    /// Adds an event, and gives it its time.
    private func append(_ event: RequestEvent, at time: Instant) {
        guard recorded.count + early.count < Self.maxEvents else { return }
        guard run.hasBegun else { return early.append((event, time)) }

        var event = event
        event.at = time - run.startedAt
        if run.includes(event.countsAt) {
            recorded.append(event)
        }
    }

    private func recordArrivals() {
        for (time, process) in testbed.journal.arrivals(after: lastArrival) {
            sender(named: process).map { append(RequestEvent(load: $0), at: time) }
        }
        lastArrival = testbed.journal.newestRequest
    }

    private func record(_ request: JournalEntry) {
        guard let sender = sender(named: request.process) else {
            agentsWithoutSender.insert(request.agent)
            return
        }

        run.programs?.replicas[sender].record(request)
        recordArrivals()
        // A client may also cancel a query that it no longer needs.
        let isError = request.hasFailed && (request.isError || request.isAffected)
        let response = RequestEvent.Response(
            isError: isError,
            status: request.status ?? 0,
            took: (request.duration ?? .zero) - (request.blockedFor ?? .zero),
            message: request.isShownAsFailed
                ? "\(request.method) \(request.path): \(request.explanation)".truncated : "",
            isBlocking: request.blockedFor != nil,
            blockedFor: request.blockedFor ?? .zero,
            isShownAsFailed: request.isShownAsFailed
        )
        append(RequestEvent(load: sender, response: response), at: testbed.now)

        if request.rawQuery.contains("acquire=") || !heldLocks.isEmpty && request.method != "GET" {
            updateLocks()
        }
        run.changed()
    }

    /// Records that a job has done its work, so that it needs no further response.
    func recordEnd(of replica: Int) {
        recordArrivals()
        if !run.hasEnded {
            append(RequestEvent(load: replica, isExit: true), at: testbed.now)
        }
    }

    /// Notices the locks that have ended without a request.
    func checkLocks() {
        if !heldLocks.isEmpty {
            updateLocks()
        }
    }

    private func updateLocks() {
        let indexes = testbed.datacenters.map(testbed.state.index)
        guard indexes != indexesOfLocks else { return }

        indexesOfLocks = indexes
        var ended = heldLocks
        for datacenter in testbed.datacenters {
            for lock in testbed.state.locks(in: datacenter) where ended.removeValue(forKey: lock) == nil {
                guard !run.clients.all.contains(where: { $0.session.id == lock.session }) else { continue }

                heldLocks[lock] = locks.count
                let holder = testbed.state.holder(of: lock.key, in: datacenter) ?? lock.node
                locks.append(Timeline.Span(what: lock.key, agents: [holder], from: max(.zero, run.now)))
            }
        }
        for (lock, position) in ended {
            heldLocks[lock] = nil
            locks[position].to = max(.zero, run.now)
        }
    }
}
