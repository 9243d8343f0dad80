// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Waits until a condition is met.
    ///
    /// ```swift
    /// try await consul.inject(.crash(.leader))
    /// try await consul.wait(for: .leader)
    /// try await consul.wait(for: .healthy("web", count: 2), within: .seconds(30))
    /// ```
    ///
    /// If the clock is manual, this advances it from event to event, no further than needed. Clients finish their
    /// work before each step.
    ///
    /// - Parameters:
    ///   - condition: the condition.
    ///   - limit: the timeout, in virtual time. A client that may use real timers gets as much real time. The default
    ///     covers an election, which takes about 10 seconds with Consul's default timing.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` with the code `timedOut` and the state that was found instead, or `inconclusive`
    ///   if a real `Task.sleep` would have ended in the time that the clock has skipped; or `CancellationError`.
    public func wait(
        for condition: Condition,
        within limit: Duration = .seconds(30),
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        guard condition.minimum > 0 else {
            throw FakeConsulError("at least \(condition.minimum) is always true; to wait for none, use wait(until:)")
        }
        if condition.expectsClient {
            // The clock must not run ahead of a client that is still starting.
            presence.recordClient()
        }
        try await wait(within: limit, cause: condition.cause, at: .init(filePath: filePath, line: line)) {
            condition.unmet(self)
        }

        // The client first reacts to its response, so that the test's next step isn't taken for that reaction.
        if condition.awaitsRequest, loop.simulation == nil, host.clock.virtual.isPaused {
            _ = try await advance(.idle, givingUpAfter: Self.maxReactionTime)
        }
    }

    /// Waits until `condition` returns true. A thrown error counts as false.
    ///
    /// ```swift
    /// try await consul.wait(until: "the worker holds the lock") { await worker.holdsLock }
    /// ```
    ///
    /// The timeout and a manual clock work as in `wait(for:within:)`.
    ///
    /// - Parameters:
    ///   - description: describes the condition in the error message.
    ///   - limit: the timeout, in virtual time.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    ///   - isolation: the actor that `condition` runs on.
    ///   - condition: the condition.
    public func wait(
        until description: String? = nil,
        within limit: Duration = .seconds(30),
        filePath: String = #filePath,
        line: Int = #line,
        isolation: isolated (any Actor)? = #isolation,
        _ condition: () async throws -> Bool
    ) async throws {
        try await wait(within: limit, cause: .either, at: .init(filePath: filePath, line: line)) {
            var problems: [String] = []
            do {
                if try await withAutoAdvance(condition) {
                    return nil
                }
            } catch {
                try Task.checkCancellation()
                problems.append("it threw \((error as? FakeConsulError)?.located(at: nil) ?? error)")
            }

            let name = description.map { "\"\($0)\"" } ?? "the condition"
            problems += await leaderTerm == nil ? ["the cluster has no leader"] : []
            return UnmetCondition(missing: name + " was still false after", actual: problems.joined(separator: "; "))
        }
    }

    /// Runs `body`, and auto-advances a manual clock whenever a request waits for a retry or a timeout.
    private func withAutoAdvance<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async rethrows -> Result {
        await run { $0.host.autoAdvanceCount += 1 }
        return try await withCleanup({ await run { $0.host.autoAdvanceCount -= 1 } }, body)
    }

    private func wait(
        within limit: Duration,
        cause: Condition.Cause,
        at location: FakeConsulError.Location,
        isolation: isolated (any Actor)? = #isolation,
        _ unmet: () async throws -> UnmetCondition?
    ) async throws {
        var wait = Wait(cause: cause, start: now, realStart: loop.clock.now, limit: limit)
        let simulation = loop.simulation
        try simulation?.checkCurrentTask(waitingFor: "a condition", at: nil)
        if simulation == nil, time({ $0.isPaused }) {
            try await awaitNewClients()
        }

        let task = SimulatedTask.current.get()?.name ?? "a task"
        let gap = simulation?.evidence.openGap("\(task) was still waiting for a condition: await it in the body")
        defer {
            if let gap {
                simulation?.evidence.closeGap(gap)
            }
        }

        guard simulation == nil else { return try await poll(&wait, at: location, unmet) }

        await run { $0.host.stalledRequests.waitCount += 1 }
        try await withCleanup({ await endWait() }) { try await poll(&wait, at: location, unmet) }
        try await finishCalls()
    }

    /// Waits for the probes and handlers of a step that was interrupted to check the condition.
    private func finishCalls() async throws {
        if host.clock.virtual.isPaused, !host.clock.calls.isEmpty {
            try await advance(.nextEvent(limit: now), .lapse, limit: nil)
        }
    }

    private func endWait() {
        host.stalledRequests.waitCount -= 1
        requestsBeforeLastWait = host.world.cluster.journal.total
    }

    private func poll(
        _ wait: inout Wait,
        at location: FakeConsulError.Location,
        isolation: isolated (any Actor)? = #isolation,
        _ unmet: () async throws -> UnmetCondition?
    ) async throws {
        let (limit, simulation) = (wait.limit, loop.simulation)
        while true {
            try tasks.checkNoneHasFailed()
            let checkedAt = ownClock.now
            guard let unmet = try await unmet() else { return }
            try Task.checkCancellation()

            let canContinue =
                if let run = loop.simulation {
                    try await Simulation(consul: self, run: run).awaitChange(
                        after: checkedAt,
                        until: wait.start + limit
                    )
                } else {
                    try await awaitProgress(&wait)
                }
            guard canContinue else {
                let nearest = await run { unmet.request.map($0.host.world.journalReader.nearestRequests) ?? "" }
                let actual = unmet.actual.isEmpty ? "" : ": " + unmet.actual
                let reason = "\(unmet.missing) \(GoDuration.format(limit))\(actual)"
                let gap = wait.cause == .either ? await lateSleepGap(since: wait.start) : nil
                let error: FakeConsulError =
                    gap.map { .inconclusive("\(reason), but \($0)\(nearest)") } ?? .init(.timedOut, reason + nearest)
                throw simulation == nil ? error.located(at: location) : error
            }
        }
    }

    private struct Wait {
        let cause: Condition.Cause
        let start: Instant
        let realStart: Instant
        let limit: Duration
        /// True if the clients have been idle since the last step of the clock, and before the last check.
        var areClientsIdle = false
        /// The real time after which the condition is checked again, although the clients are still busy.
        var checkInterval = Duration.milliseconds(20)
        /// The real time at which a manual clock has reached the limit.
        var limitReachedAt: Instant?
        var hasPrintedNote = false
        var hasHadLastCheck = false
    }

    /// The real time for which a client that may use real timers must have been silent before a wait moves the clock.
    private static let minSilence = Duration.milliseconds(50)
    private static let maxReactionTime = Duration.seconds(1)

    /// Advances the clock, or waits for a change that may meet the condition. Returns false on timeout.
    private func awaitProgress(_ wait: inout Wait) async throws -> Bool {
        let host = try runningHost()
        let clients = host.clock.clients
        let realNow = loop.clock.now
        let waited = realNow - wait.realStart
        let hasTimeLeft = host.now < wait.start + wait.limit

        if host.clock.virtual.isPaused, hasTimeLeft || !wait.areClientsIdle {
            let mayContinueSoon =
                wait.cause == .either && clients.mayUseRealTimers && clients.journal.exposure.total.requests > 0
                && waited < Self.maxReactionTime
                && realNow - max(clients.lastTraffic, wait.realStart) < Self.minSilence
            guard wait.areClientsIdle, mayContinueSoon else {
                try await takeStep(&wait)
                return true
            }
        } else if !hasTimeLeft, !hasRealTimeLeft(&wait) {
            // Other tests may have kept the clients from running for all that time.
            guard clients.mayBeInProcess, host.clock.virtual.isPaused, !exchange(&wait.hasHadLastCheck, with: true)
            else {
                return false
            }
            clients.recordActivity()
            try await advance(.idle, .lapse, limit: nil)
            return true
        }

        // Frequent checks by many tests would keep the process from ever being idle.
        let interval = min(.milliseconds(5) + waited / 8, .milliseconds(250))
        await withCheckedContinuation { continuation in
            host.observers.add(for: host.world, on: loop, within: interval) { continuation.resume() }
        }
        return true
    }

    /// Advances a manual clock to the next event, or first lets the clients finish at the current time.
    private func takeStep(_ wait: inout Wait) async throws {
        let limit = wait.areClientsIdle ? wait.start + wait.limit : now
        wait.areClientsIdle = try await advance(.nextEvent(limit: limit), givingUpAfter: wait.checkInterval)
        if !wait.areClientsIdle {
            wait.checkInterval = min(wait.checkInterval * 2, .seconds(5))
        }
    }

    /// Returns true if clients may still meet the condition without more virtual time.
    private func hasRealTimeLeft(_ wait: inout Wait) -> Bool {
        let realNow = loop.clock.now
        guard wait.cause != .time else { return false }
        guard host.clock.virtual.isPaused else { return realNow < wait.realStart + wait.limit }

        let limitReachedAt = wait.limitReachedAt ?? realNow
        wait.limitReachedAt = limitReachedAt
        guard host.clock.clients.mayUseRealTimers || lateSleepGap(since: wait.start) != nil else {
            return realNow < limitReachedAt + min(wait.limit, loop.timeouts.waitAfterLimit)
        }

        if wait.limit > .seconds(60), realNow > limitReachedAt + .seconds(30),
            !exchange(&wait.hasPrintedNote, with: true)
        {
            let limit = GoDuration.format(wait.limit)
            host.clock.clients.printNote(
                "a wait goes on for \(limit) of real time, because a client may use real timers"
            )
        }
        return realNow < limitReachedAt + wait.limit
    }

    /// A condition that a test can wait for: see `wait(for:within:)`.
    public struct Condition: Sendable {
        /// The kind of progress that can meet a condition. It determines whether a wait needs real time too.
        enum Cause {
            case time, either
        }

        let cause: Cause
        /// The number of instances or clients to wait for.
        var minimum = 1
        var awaitsRequest = false
        var expectsClient = false
        /// Returns nil once the condition is met.
        let unmet: @Sendable (isolated FakeConsul) -> UnmetCondition?

        /// The first datacenter has a leader.
        public static let leader = Condition(cause: .time) { $0.missingLeader(of: $0.agentInfos[0].datacenter) }

        /// The first datacenter has elected a leader since your latest fault or forced election. Use it after a
        /// partition or a transfer, where ``leader`` would accept the old one.
        public static let newLeader = Condition(cause: .time) { consul in
            consul.termBeforeFault = consul.termBeforeFault ?? consul.leaderTerm
            guard consul.leaderTerm == consul.termBeforeFault else { return leader.unmet(consul) }
            return UnmetCondition(missing: "no new leader within", actual: consul.summary)
        }

        /// The journal has at least `count` matching requests of clients, with or without a response.
        public static func request(_ match: RequestMatch, count: Int = 1) -> Condition {
            Condition(cause: .either, minimum: count, awaitsRequest: true) { consul in
                let reader = consul.world.journalReader
                let found = reader.clientRecords(JournalMatch(match)).count
                var unmet = UnmetCondition(
                    of: "match for \(match.summary)",
                    "matches for \(match.summary)",
                    count,
                    found: found
                )
                unmet?.request = match
                return unmet
            }
        }

        /// A datacenter has a leader.
        public static func leader(of datacenter: String) -> Condition {
            Condition(cause: .time) { $0.missingLeader(of: datacenter) }
        }

        /// At least `count` instances of a service pass all their checks, according to the catalog.
        public static func healthy(_ service: String, count: Int = 1) -> Condition {
            Condition(cause: .either, minimum: count) { $0.missingInstances(of: service, count) }
        }

        /// At least `count` clients are waiting in blocking queries.
        public static func blockedQueries(_ count: Int) -> Condition {
            Condition(cause: .either, minimum: count, expectsClient: true) { consul in
                UnmetCondition(of: "blocked query", "blocked queries", count, found: consul.blockedQueries)
            }
        }

        /// At least `count` clients are sleeping on the simulation's `clock`. The tasks of `simulate` don't count.
        public static func sleepers(_ count: Int) -> Condition {
            Condition(cause: .either, minimum: count, expectsClient: true) { consul in
                UnmetCondition(
                    of: "sleeping client",
                    "sleeping clients",
                    count,
                    found: consul.host.clock.sleepingClientCount
                )
            }
        }
    }

    /// The reason why a condition is not met.
    struct UnmetCondition: Sendable {
        /// The part of the error message before the timeout, such as `no leader within`.
        var missing: String
        var actual: String
        /// The filter whose nearest requests the error lists.
        var request: RequestMatch?
    }

    var leaderTerm: Term? { host.leader(of: agentInfos[0].datacenter)?.server?.raft.term }

    private func missingLeader(of datacenter: String) -> UnmetCondition? {
        if host.hasReadyLeader(in: datacenter) {
            return nil
        }
        let servers = cluster.agents.filter { $0.isServer && $0.datacenter == datacenter }
        let found = servers.isEmpty ? "no datacenter \(datacenter)" : Self.summary(of: servers)
        return UnmetCondition(missing: "no leader within", actual: found)
    }

    private func missingInstances(of service: String, _ count: Int) -> UnmetCondition? {
        var watch = WatchSet(isRecording: false)
        let instances = catalogStore?.checkServiceNodes(service, watch: &watch).value ?? []
        let found = instances.map { instance in
            let failing = instance.checks.map(\.value).filter { $0.status != .passing }
            let checks = failing.map { "\($0.id) \($0.status.name)" }
            return instance.service.id + " on " + instance.node.value.name + ": "
                + (checks.isEmpty ? "passing" : checks.joined(separator: ", "))
        }

        return UnmetCondition(
            of: "healthy instance of \(service)",
            "healthy instances of \(service)",
            count,
            found: instances.count(where: \.isPassing),
            actual: found.isEmpty ? "no instances are registered" : found.joined(separator: "; ")
        )
    }

    /// The state store of the first datacenter's leader, or, without a leader, of the server with the highest applied
    /// index.
    private var catalogStore: StateStore? {
        let cluster = world.cluster
        let datacenter = agentInfos[0].datacenter
        if let leader = cluster.leader(of: datacenter) {
            return leader.server?.store
        }

        return cluster.newestStore(of: datacenter)
    }

    /// A one-line summary of all servers: `s1 dead, s2 candidate in term 4`.
    var summary: String { Self.summary(of: cluster.agents.filter(\.isServer)) }

    private static func summary(of servers: [AgentState]) -> String {
        servers
            .map { server in
                guard server.process == .running, let raft = server.raft else {
                    return "\(server.name) \(server.process)"
                }
                return "\(server.name) \(raft.role) in term \(raft.term)"
            }
            .joined(separator: ", ")
    }
}

extension FakeConsul.UnmetCondition {
    /// Returns nil if `found` is at least `count`.
    fileprivate init?(of singular: String, _ plural: String, _ count: Int, found: Int, actual: String? = nil) {
        if found >= count {
            return nil
        }
        missing = (count == 1 ? "no \(singular)" : "fewer than \(count) \(plural)") + " within"
        self.actual = actual ?? "found \(found)"
    }
}
