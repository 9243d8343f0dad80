// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Injects a fault, such as a crash or a network partition.
    ///
    /// ```swift
    /// let crash = try await consul.inject(.crash(.leader), for: .seconds(30))
    /// await crash.undo()                                    // ends it earlier
    /// ```
    ///
    /// - Parameter lifetime: the virtual time after which the fault expires. If nil, it lasts until you undo it.
    /// - Throws: `FaultError` if the fault cannot be applied. In that case, nothing changes.
    @discardableResult
    public func inject(
        _ fault: Fault,
        for lifetime: Duration? = nil
    ) throws(FaultError) -> FaultHandle {
        guard let host else { throw FaultError("the simulation was stopped") }
        return FaultHandle(state: try host.inject(Injection(fault, lifetime: lifetime)), consul: self)
    }

    /// Injects a fault while `body` runs, and undoes it afterwards, even if `body` throws.
    public func withFault<Result>(
        _ fault: Fault,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        let handle = try await inject(fault)
        return try await withCleanup({ await handle.undo() }, body)
    }

    /// Undoes a fault. Returns false if it is no longer active.
    @discardableResult
    public func undo(_ id: FaultID) -> Bool {
        host?.change(as: .control("DELETE", "/sim/v1/faults/\(id)")) { $0.cluster.undo(id) != nil } ?? false
    }

    /// Undoes all faults, ends all named failures, and removes all wire rules.
    public func healAll() {
        host?.change(as: .control("DELETE", "/sim/v1/faults")) { _ = $0.healAll() }
    }

    /// The active faults, in the order of injection.
    public var faults: [FaultState] { cluster.faults }

    /// The current state of the whole cluster.
    public var cluster: ClusterState {
        host?.change(as: nil) { $0.cluster.state }
            ?? ClusterState(now: Instant(nanoseconds: 0), agents: [], links: [], faults: [])
    }

    /// The trace of the run, with its hash and its most recent events.
    public var trace: TraceState {
        TraceState(host?.world.cluster.trace ?? Trace(start: now, keeping: 0), last: 10_000)
    }

    /// Makes a server start an election immediately. The default is a random follower.
    ///
    /// - Returns: the names of the candidates.
    @discardableResult
    public func forceElection(of candidate: Selector = .follower) throws(FaultError) -> [String] {
        guard let host else { throw FaultError("the simulation was stopped") }

        let input = Input.control("POST", "/sim/v1/elections") { json in
            json.object { $0.member("candidate", candidate.description) }
        }
        return try host.change(as: input) { (world) throws(FaultError) in
            try world.cluster.forceElection(of: candidate)
        }
    }
}

/// A handle to an injected fault.
public struct FaultHandle: Sendable {
    /// The fault and the affected agents.
    public let state: FaultState
    let consul: FakeConsul

    /// The fault's ID, such as `f1`.
    public var id: FaultID { state.id }

    /// Undoes the fault. Does nothing if it has already ended.
    public func undo() async {
        await consul.undo(id)
    }
}

extension FakeConsul {
    /// Starts a predefined Consul failure, such as the loss of the leader.
    ///
    /// ```swift
    /// let failure = try await consul.fail(.noLeader)
    /// // check how your client behaves without a leader
    /// await failure.end()
    /// ```
    ///
    /// - Throws: `SettingError` if the failure does not apply to this cluster.
    @discardableResult
    public func fail(_ failure: Failure) throws(SettingError) -> FailureHandle {
        guard let host else { throw SettingError("the simulation was stopped") }
        let input = Input.control("POST", "/sim/v1/failures") { json in
            json.object { $0.member("name", failure.name) }
        }
        try host.change(as: input) { (world) throws(SettingError) in try world.fail(failure) }
        return FailureHandle(name: failure.name, consul: self)
    }

    /// Starts a predefined failure by name, such as `no-leader`.
    ///
    /// - Throws: `SettingError` if the name is unknown, or if the failure does not apply to this cluster.
    @discardableResult
    public func fail(_ name: String) throws(SettingError) -> FailureHandle {
        try fail(Failure.find(name))
    }

    /// Ends a failure. Changes that it made to Consul's data are not reverted.
    ///
    /// - Returns: false if the failure was not active.
    @discardableResult
    public func endFailure(_ name: String) -> Bool {
        host?.change(as: .control("DELETE", "/sim/v1/failures/" + PercentEncoding.encodePath(name))) {
            $0.endFailure(name)
        } ?? false
    }

    /// The wire rules, which delay, modify or break client requests.
    public nonisolated var wire: WireFaults { WireFaults(consul: self) }

    /// The wire rules of a simulation, which delay, modify or break client requests.
    ///
    /// ```swift
    /// try await consul.wire.add(WireRule("cut", RequestMatch(method: "GET"), .reset(), probability: Ratio(1, in: 9)))
    /// try await consul.wire.during(WireRule("", RequestMatch(method: "PUT"), .rateLimit(perSecond: 5))) {
    ///     ...
    /// }
    /// ```
    ///
    /// Delays use virtual time: while the clock is paused, a delayed response waits for `advance(by:)`. If a rule
    /// breaks the connection, `FakeConsul.send` returns status 0.
    public struct WireFaults: Sendable {
        let consul: FakeConsul

        /// A rule and its counters.
        public struct State: Sendable {
            /// The rule.
            public let rule: WireRule
            /// The number of requests that matched, including those that were let through.
            public let matched: Int
            /// The number of requests that the rule was applied to.
            public let applied: Int
        }

        /// Adds a rule after the existing ones.
        ///
        /// - Returns: the rule's ID.
        /// - Throws: `SettingError` if the rule is invalid or its ID is already in use.
        @discardableResult
        public func add(_ rule: WireRule) async throws(SettingError) -> String {
            try await consul.addWireRule(rule)
        }

        /// Removes a rule. Connections that it blocks with `.hang` are reset; delayed responses are still sent.
        ///
        /// - Returns: false if there is no rule with this ID.
        @discardableResult
        public func remove(_ id: String) async -> Bool {
            await consul.run { consul in
                consul.host?.change(
                    as: .control(
                        "DELETE",
                        "/sim/v1/wire/" + PercentEncoding.encodePath(id)
                    )
                ) { $0.removeRule(id) } ?? false
            }
        }

        /// Removes all rules.
        public func removeAll() async {
            await consul.run { consul in
                consul.host?.change(as: .control("DELETE", "/sim/v1/wire")) { $0.removeAllRules() }
            }
        }

        /// The rules, in evaluation order.
        public var rules: [State] {
            get async {
                await consul.run { consul in
                    (consul.host?.world.wire.ruleTable.entries ?? []).map {
                        State(rule: $0.rule, matched: $0.matched, applied: $0.applied)
                    }
                }
            }
        }

        /// Adds a rule while `body` runs, and removes it afterwards, even if `body` throws.
        public func during<Result>(
            _ rule: WireRule,
            isolation: isolated (any Actor)? = #isolation,
            _ body: () async throws -> Result
        ) async throws -> Result {
            let id = try await add(rule)
            return try await withCleanup({ await remove(id) }, body)
        }
    }

    private func addWireRule(_ rule: WireRule) throws(SettingError) -> String {
        guard let host else { throw SettingError("the simulation was stopped") }
        let input = Input.control("POST", "/sim/v1/wire", rule.write(to:))
        return try host.change(as: input) { (world) throws(SettingError) in try world.addRule(rule) }
    }
}

/// A handle to an active failure.
public struct FailureHandle: Sendable {
    /// The failure's name, such as `no-leader`.
    public let name: String
    let consul: FakeConsul

    /// Ends the failure. Changes that it made to Consul's data are not reverted.
    public func end() async {
        await consul.endFailure(name)
    }
}
