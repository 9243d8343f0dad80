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
    /// While the clock is paused, a wait advances it from event to event, no further than needed. Clients get time to
    /// act before each step. A wait for something that only clients can do leaves the clock alone.
    ///
    /// - Parameter limit: the longest wait, in virtual time. Clients get as much real time. The default covers an
    ///   election, which takes about 10 seconds with Consul's default timing.
    /// - Throws: `WaitError`, which says what there was instead; `CancellationError` if the task is cancelled.
    public func wait(for condition: Condition, within limit: Duration = .seconds(30)) async throws {
        try await wait(within: limit, cause: condition.cause) { condition.shortfall(self) }
    }

    /// Waits until `condition` returns true. An error that it throws counts as false.
    ///
    /// ```swift
    /// try await consul.wait(until: "the worker holds the lock") { await worker.holdsLock }
    /// ```
    ///
    /// The time limit and a paused clock work as in `wait(for:within:)`.
    ///
    /// - Parameter description: names the condition in the error.
    public func wait(
        until description: String? = nil,
        within limit: Duration = .seconds(30),
        isolation: isolated (any Actor)? = #isolation,
        _ condition: () async throws -> Bool
    ) async throws {
        try await wait(within: limit, cause: .either) {
            var problem = ""
            do {
                if try await hurrying(condition) {
                    return nil
                }
            } catch {
                problem = "it threw \(error); "
            }

            let name = description.map { "\"\($0)\"" } ?? "the condition"
            return Shortfall(missing: name + " was still false after", instead: problem + (await summary))
        }
    }

    /// A condition that was not met in time.
    public struct WaitError: Error, CustomStringConvertible, Sendable {
        /// Names the missing thing and the state that was found instead.
        public let description: String
    }

    private func wait(
        within limit: Duration,
        cause: Condition.Cause,
        isolation: isolated (any Actor)? = #isolation,
        _ shortfall: () async throws -> Shortfall?
    ) async throws {
        let wait = await Wait(cause: cause, start: now, realStart: loop.clock.now, limit: limit)
        while let shortfall = try await shortfall() {
            try Task.checkCancellation()
            guard await awaitProgress(wait) else {
                let instead = await isStopped ? "the simulation was stopped" : shortfall.instead
                throw WaitError(description: "\(shortfall.missing) \(GoDuration.format(limit)): \(instead)")
            }
        }
    }

    private var isStopped: Bool { host == nil }

    private struct Wait {
        let cause: Condition.Cause
        let start: Instant
        let realStart: Instant
        let limit: Duration
    }

    /// How long clients must have been quiet before a wait moves the paused clock.
    private static let quiet = Duration.milliseconds(50)

    /// Lets something happen that may meet a condition. Returns false if the time is up.
    private func awaitProgress(_ wait: Wait) async -> Bool {
        guard let host else { return false }

        let realNow = loop.clock.now
        let mayTakeTime = wait.cause != .clients && host.now < wait.start + wait.limit
        let mayTakeClients = wait.cause != .time && realNow < wait.realStart + wait.limit
        guard mayTakeTime || mayTakeClients else { return false }

        let areClientsQuiet = realNow - max(host.lastTraffic, wait.realStart) >= Self.quiet
        let jumps = mayTakeTime && host.clock.isPaused && (wait.cause == .time || areClientsQuiet)
        await withCheckedContinuation { continuation in
            if jumps {
                host.jump(.nextEvent(limit: wait.start + wait.limit)) { _ in continuation.resume() }
            } else {
                host.onChange { continuation.resume() }
            }
        }

        return true
    }

    /// A condition that a test can wait for: see `wait(for:within:)`.
    public struct Condition: Sendable {
        /// The cause that can make a condition true. It decides whether a wait moves a paused clock.
        enum Cause {
            case time, clients, either
        }

        let cause: Cause
        /// Returns nil once the condition is met.
        let shortfall: @Sendable (isolated FakeConsul) -> Shortfall?

        /// The first datacenter has a leader.
        public static let leader = Condition(cause: .time) { consul in
            guard let datacenter = consul.agents.first?.datacenter else { return nil }
            return consul.missingLeader(of: datacenter)
        }

        /// A datacenter has a leader.
        public static func leader(of datacenter: String) -> Condition {
            Condition(cause: .time) { $0.missingLeader(of: datacenter) }
        }

        /// At least `count` instances of a service pass all their checks, according to the catalog.
        public static func healthy(_ service: String, _ count: Int = 1) -> Condition {
            Condition(cause: .either) { $0.missingInstances(of: service, count) }
        }

        /// At least `count` clients wait in blocking queries.
        public static func blockedQueries(_ count: Int) -> Condition {
            Condition(cause: .clients) { consul in
                Shortfall(of: "blocked query", "blocked queries", count, found: consul.blockedQueries)
            }
        }

        /// At least `count` clients sleep on the simulation's `clock`.
        public static func sleepers(_ count: Int) -> Condition {
            Condition(cause: .clients) { consul in
                Shortfall(
                    of: "sleeping client",
                    "sleeping clients",
                    count,
                    found: consul.host?.sleepers.count ?? 0
                )
            }
        }
    }

    /// Why a condition is not met.
    struct Shortfall: Sendable {
        /// The text before the time limit, such as `no leader within`.
        var missing: String
        var instead: String
    }

    private func missingLeader(of datacenter: String) -> Shortfall? {
        if leader(of: datacenter) != nil {
            return nil
        }
        let servers = cluster.agents.filter { $0.isServer && $0.datacenter == datacenter }
        let found = servers.isEmpty ? "no datacenter \(datacenter)" : Self.summary(of: servers)
        return Shortfall(missing: "no leader within", instead: found)
    }

    private func missingInstances(of service: String, _ count: Int) -> Shortfall? {
        var watch = WatchSet(isRecording: false)
        let instances = catalogStore?.checkServiceNodes(service, watch: &watch).value ?? []
        let found = instances.map { instance in
            let failing = instance.checks.map(\.value).filter { $0.status != .passing }
            let checks = failing.map { "\($0.id) \($0.status.name)" }
            return instance.service.id + " on " + instance.node.value.name + ": "
                + (checks.isEmpty ? "passing" : checks.joined(separator: ", "))
        }

        return Shortfall(
            of: "healthy instance of \(service)",
            "healthy instances of \(service)",
            count,
            found: instances.count(where: \.isPassing),
            instead: found.isEmpty ? "none is registered" : found.joined(separator: "; ")
        )
    }

    /// The state of the first datacenter's leader; without one, that of the server that has applied the most.
    private var catalogStore: StateStore? {
        guard let cluster = host?.world.cluster,
            let datacenter = agents.first?.datacenter
        else {
            return nil
        }

        if let leader = cluster.leader(of: datacenter) {
            return leader.server?.store
        }

        let servers = cluster.serverAgents
            .filter { $0.identity.datacenter == datacenter }
            .compactMap(\.server)
        return servers.max { $0.lastApplied < $1.lastApplied }?.store
    }

    /// All servers in a few words: `s1 dead, s2 candidate in term 4`.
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

extension FakeConsul.Shortfall {
    /// Returns nil if there are enough.
    fileprivate init?(of one: String, _ many: String, _ count: Int, found: Int, instead: String? = nil) {
        if found >= count {
            return nil
        }
        missing = (count == 1 ? "no \(one)" : "fewer than \(count) \(many)") + " within"
        self.instead = instead ?? "found \(found)"
    }
}
