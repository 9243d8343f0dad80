// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Waits until a condition is met.
    ///
    /// ```swift
    /// try await consul.inject(.crash(.leader))
    /// try await consul.wait(for: .leader)
    /// try await consul.wait(for: .healthy("web", 2), within: .seconds(30))
    /// ```
    ///
    /// If the clock is manual, this advances it from event to event, no further than needed. Clients get time to act
    /// before each step. If only clients can meet the condition, the clock does not move.
    ///
    /// - Parameters:
    ///   - condition: the condition.
    ///   - limit: the timeout, in virtual time. Clients get the same amount of real time. The default covers an
    ///     election, which takes about 10 seconds with Consul's default timing.
    /// - Throws: ``FakeConsulError`` with the code `timedOut` and the state that was found instead, or
    ///   `CancellationError`.
    public func wait(for condition: Condition, within limit: Duration = .seconds(30)) async throws {
        guard condition.minimum > 0 else {
            throw FakeConsulError("at least \(condition.minimum) is always true; to wait for none, use wait(until:)")
        }
        try await wait(within: limit, cause: condition.cause) { condition.unmet(self) }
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
    ///   - isolation: the actor that `condition` runs on.
    ///   - condition: the condition.
    public func wait(
        until description: String? = nil,
        within limit: Duration = .seconds(30),
        isolation: isolated (any Actor)? = #isolation,
        _ condition: () async throws -> Bool
    ) async throws {
        try await wait(within: limit, cause: .either) {
            var problem = ""
            do {
                if try await withAutoAdvance(condition) {
                    return nil
                }
            } catch {
                try Task.checkCancellation()
                problem = "it threw \(error); "
            }

            let name = description.map { "\"\($0)\"" } ?? "the condition"
            return UnmetCondition(missing: name + " was still false after", actual: problem + (await summary))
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
        isolation: isolated (any Actor)? = #isolation,
        _ unmet: () async throws -> UnmetCondition?
    ) async throws {
        let wait = await Wait(cause: cause, start: now, realStart: loop.clock.now, limit: limit)
        let simulation = loop.simulation
        try simulation?.checkCurrentTask(waitingFor: "a condition", at: nil)
        let task = SimulatedTask.current.get()?.name ?? "a task"
        let gap = simulation?.evidence.openGap("\(task) was still waiting for a condition: await it in the body")
        defer {
            if let gap {
                simulation?.evidence.closeGap(gap)
            }
        }

        while true {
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
                    try await awaitProgress(wait)
                }
            guard canContinue else {
                throw FakeConsulError(.timedOut, "\(unmet.missing) \(GoDuration.format(limit)): \(unmet.actual)")
            }
        }
    }

    private struct Wait {
        let cause: Condition.Cause
        let start: Instant
        let realStart: Instant
        let limit: Duration
    }

    /// How long clients must have been idle before a wait advances the manual clock.
    private static let idleThreshold = Duration.milliseconds(50)

    /// Advances the clock, or waits for a change that may meet the condition. Returns false on timeout.
    private func awaitProgress(_ wait: Wait) async throws -> Bool {
        let host = try runningHost()

        let realNow = loop.clock.now
        let canWaitForTime = wait.cause != .clients && host.now < wait.start + wait.limit
        let canWaitForClients = wait.cause != .time && realNow < wait.realStart + wait.limit
        guard canWaitForTime || canWaitForClients else { return false }

        let areClientsIdle = realNow - max(host.lastTraffic, wait.realStart) >= Self.idleThreshold
        let shouldAdvance = canWaitForTime && host.clock.virtual.isPaused && (wait.cause == .time || areClientsIdle)
        await withCheckedContinuation { continuation in
            if shouldAdvance {
                host.clock.advance(.nextEvent(limit: wait.start + wait.limit)) { _ in continuation.resume() }
            } else {
                host.observers.add(for: host.world, on: loop) { continuation.resume() }
            }
        }

        return true
    }

    /// A condition that a test can wait for: see `wait(for:within:)`.
    public struct Condition: Sendable {
        /// The kind of progress that can meet a condition. It determines whether a wait advances a manual clock.
        enum Cause {
            case time, clients, either
        }

        let cause: Cause
        /// The number of instances or clients to wait for.
        var minimum = 1
        /// Returns nil once the condition is met.
        let unmet: @Sendable (isolated FakeConsul) -> UnmetCondition?

        /// The first datacenter has a leader.
        public static let leader = Condition(cause: .time) { $0.missingLeader(of: $0.agents[0].datacenter) }

        /// A datacenter has a leader.
        public static func leader(of datacenter: String) -> Condition {
            Condition(cause: .time) { $0.missingLeader(of: datacenter) }
        }

        /// At least `count` instances of a service pass all their checks, according to the catalog.
        public static func healthy(_ service: String, _ count: Int = 1) -> Condition {
            Condition(cause: .either, minimum: count) { $0.missingInstances(of: service, count) }
        }

        /// At least `count` clients are waiting in blocking queries.
        public static func blockedQueries(_ count: Int) -> Condition {
            Condition(cause: .clients, minimum: count) { consul in
                UnmetCondition(of: "blocked query", "blocked queries", count, found: consul.blockedQueries)
            }
        }

        /// At least `count` clients are sleeping on the simulation's `clock`. The tasks of `simulate` don't count.
        public static func sleepers(_ count: Int) -> Condition {
            Condition(cause: .clients, minimum: count) { consul in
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
    }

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
        let datacenter = agents[0].datacenter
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
