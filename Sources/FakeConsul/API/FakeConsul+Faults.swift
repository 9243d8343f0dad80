// SPDX-License-Identifier: MIT

/// Faults, failure modes and wire rules share one set of verbs: `inject`, `withFault`, `undo` and `healAll`.
extension FakeConsul {
    /// Injects a fault, such as a crash or a network partition.
    ///
    /// ```swift
    /// let crash = try await consul.inject(.crash(.leader), for: .seconds(30))
    /// await crash.undo()                                    // ends it earlier
    /// ```
    ///
    /// - Parameters:
    ///   - fault: the fault.
    ///   - lifetime: the virtual time after which the fault ends. If nil, it lasts until you undo it.
    /// - Throws: ``FakeConsulError`` if the fault cannot be applied. In that case, nothing changes. After scaling, also
    ///   throws ``FakeConsulError/Code/startFailed`` if an instance can't listen. That instance is dead.
    @discardableResult
    public func inject(_ fault: Fault, for lifetime: Duration? = nil) throws(FakeConsulError) -> FaultHandle {
        let state = try runningHost().inject(Injection(fault, lifetime: lifetime))
        if case .scale(let name, _, _) = fault {
            for instance in world.cluster.members(of: try world.cluster.group(named: name)) where instance.exists {
                if let error = instance.listenError {
                    throw FakeConsulError(.startFailed, "instance \(instance.name) failed to listen: \(error)")
                }
            }
        }

        return makeHandle(id: state.id.description, agents: state.agents) { host in
            host.change(as: .control("DELETE", "/sim/v1/faults/\(state.id)")) { _ = $0.cluster.undo(state.id) }
        }
    }

    /// Injects one of Consul's known failure modes, such as an index that goes back.
    ///
    /// Undoing it doesn't revert the changes that it made to Consul's data.
    ///
    /// - Parameters:
    ///   - failure: the failure mode.
    ///   - lifetime: the virtual time after which it ends. If nil, it lasts until you undo it.
    /// - Throws: ``FakeConsulError`` if the failure mode does not apply to this cluster, or the lifetime is not
    ///   positive.
    @discardableResult
    public func inject(_ failure: FailureMode, for lifetime: Duration? = nil) throws(FakeConsulError) -> FaultHandle {
        let input = Input.control("POST", "/sim/v1/failures") { json in
            json.object { json in
                json.member("name", failure.name)
                if let lifetime {
                    json.member("for", lifetime)
                }
            }
        }

        let id = try runningHost().change(as: input) { (world) throws(FakeConsulError) in
            try world.fail(failure, for: lifetime)
        }
        return makeHandle(id: id.description) { host in
            host.change(as: .control("DELETE", "/sim/v1/failures/\(id)")) { $0.endFailure(id) }
        }
    }

    /// Adds a wire rule, which delays, modifies or breaks client requests. It is tried after the existing rules.
    ///
    /// ```swift
    /// try await consul.inject(WireRule("cut", RequestMatch(method: "GET"), .reset(), probability: Ratio(1, in: 9)))
    /// ```
    ///
    /// Delays use virtual time: with a manual clock, a delayed response waits for `advance(by:)`. Undoing the rule
    /// resets the connections that it blocks with `.hang`; delayed responses are still sent.
    ///
    /// - Parameters:
    ///   - rule: the rule.
    ///   - lifetime: the virtual time after which the rule ends. If nil, the rule's own lifetime applies.
    /// - Throws: ``FakeConsulError`` if the rule is invalid or its ID is already in use.
    @discardableResult
    public func inject(_ rule: WireRule, for lifetime: Duration? = nil) throws(FakeConsulError) -> FaultHandle {
        var rule = rule
        rule.lifetime = lifetime ?? rule.lifetime
        let input = Input.control("POST", "/sim/v1/wire", rule.write(to:))
        let id = try runningHost().change(as: input) { (world) throws(FakeConsulError) in try world.addRule(rule) }

        let serial = host.world.wire.ruleTable.entries.first { $0.rule.id == id }?.serial
        return makeHandle(id: id) { host in
            // A later rule may have the same ID.
            guard host.world.wire.ruleTable.entries.contains(where: { $0.serial == serial }) else { return }

            host.change(as: .control("DELETE", "/sim/v1/wire/" + PercentEncoding.encodePath(id))) {
                _ = $0.removeRule(id)
            }
        }
    }

    private func makeHandle(id: String, agents: [String] = [], end: @escaping @Sendable (Host) -> Void) -> FaultHandle {
        FaultHandle(id: id, agents: agents, consul: self, resetCount: host.resetCount, end: end)
    }

    /// Injects a fault while `body` runs, and undoes it afterwards, even if `body` throws.
    public func withFault<Result>(
        _ fault: Fault,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        try await withCleanup(inject(fault).undo, body)
    }

    /// Injects a failure mode while `body` runs, and undoes it afterwards, even if `body` throws.
    public func withFault<Result>(
        _ failure: FailureMode,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        try await withCleanup(inject(failure).undo, body)
    }

    /// Adds a wire rule while `body` runs, and removes it afterwards, even if `body` throws.
    public func withFault<Result>(
        _ rule: WireRule,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        try await withCleanup(inject(rule).undo, body)
    }

    /// Undoes all faults, failure modes and wire rules.
    public func healAll() throws(FakeConsulError) {
        try runningHost().change(as: .control("DELETE", "/sim/v1/faults")) { _ = $0.healAll() }
    }

    /// The active faults, in the order of injection.
    public var faults: [FaultState] { cluster.faults }

    /// The active wire rules, in the order in which they are tried.
    public var wireRules: [WireRuleState] {
        world.wire.ruleTable.entries.map { WireRuleState(rule: $0.rule, matched: $0.matched, applied: $0.applied) }
    }

    /// The current state of the whole cluster.
    public var cluster: ClusterState { world.cluster.state }

    /// The trace of the run, with its hash and its most recent events.
    public var trace: TraceState { TraceState(host.world.cluster.trace, last: 10_000) }

    /// Makes a server start an election immediately. The default is a random follower.
    ///
    /// - Returns: the names of the candidates.
    /// - Throws: ``FakeConsulError`` if the selector names no running server.
    @discardableResult
    public func forceElection(of candidate: AgentSelector = .follower) throws(FakeConsulError) -> [String] {
        let input = Input.control("POST", "/sim/v1/elections") { json in
            json.object { $0.member("candidate", candidate.description) }
        }
        return try runningHost().change(as: input) { (world) throws(FakeConsulError) in
            try world.cluster.forceElection(of: candidate)
        }
    }
}

/// A handle to an injected fault, failure mode or wire rule.
public struct FaultHandle: Sendable {
    /// The ID of a fault or a failure mode (`f1`), or of a wire rule.
    public let id: String
    /// The names of the agents and service instances that a fault affects. Empty for failure modes and wire rules.
    public let agents: [String]
    let consul: FakeConsul
    /// After a reset, the same ID belongs to another fault.
    let resetCount: Int
    let end: @Sendable (Host) -> Void

    /// Undoes the fault. Does nothing if it has already ended.
    public func undo() async {
        await consul.run { consul in
            if !consul.isStopped, consul.host.resetCount == resetCount {
                end(consul.host)
            }
        }
    }
}

/// An active wire rule and its counters.
public struct WireRuleState: Sendable {
    /// The rule.
    public let rule: WireRule
    /// The number of requests that matched, including those that were let through.
    public let matched: Int
    /// The number of requests that the rule was applied to.
    public let applied: Int
}
