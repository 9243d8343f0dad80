// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Injects a fault, such as a crash, a network partition or a known ``FailureMode``.
    ///
    /// ```swift
    /// let crash = try await consul.inject(.crash(.leader), for: .seconds(30))
    /// await crash.undo()                                    // ends it earlier
    /// try await consul.inject(.fail(.indexGoesBack))
    /// ```
    ///
    /// - Parameters:
    ///   - fault: the fault.
    ///   - lifetime: the virtual time after which the fault ends. If nil, it lasts until you undo it.
    ///   - allowsInconclusive: true to let the test pass even if the fault touches nothing.
    /// - Throws: ``FakeConsulError`` if the fault cannot be applied. In that case, nothing changes. After scaling, also
    ///   throws ``FakeConsulError/Code/startFailed`` if an instance can't listen. That instance is dead.
    @discardableResult
    public func inject(
        _ fault: Fault,
        for lifetime: Duration? = nil,
        allowsInconclusive: Bool = false
    ) throws(FakeConsulError) -> FaultHandle {
        termBeforeFault = leaderTerm ?? termBeforeFault
        let state = try runningHost().perform(.inject(Injection(fault, lifetime: lifetime))).faults[0]
        if case .scale(let name, _, _) = fault {
            for instance in world.cluster.members(of: try world.cluster.group(named: name)) where instance.exists {
                if let error = instance.listenError {
                    throw FakeConsulError(.startFailed, "instance \(instance.name) failed to listen: \(error)")
                }
            }
        }

        if state.needsEvidence, !allowsInconclusive {
            world.requiredFaults.insert(state.id)
        }
        return FaultHandle(id: state.id, agents: state.agents, consul: self, resetCount: host.resetCount)
    }

    /// Adds a wire rule, which delays, modifies or breaks client requests. It is tried after the existing rules.
    ///
    /// ```swift
    /// try await consul.inject(WireRule(.get("/v1/kv/*"), .reset(), probability: 0.1))
    /// ```
    ///
    /// Delays use virtual time: with a manual clock, a delayed response waits for `advance(by:)`. Undoing the rule
    /// resets the connections that it blocks with `.hang`; delayed responses are still sent.
    ///
    /// - Parameters:
    ///   - rule: the rule.
    ///   - lifetime: the virtual time after which the rule ends. If nil, it lasts until you undo it.
    ///   - allowsInconclusive: true to let the test pass even if the fault touches nothing.
    /// - Throws: ``FakeConsulError`` if the rule is invalid, or the lifetime is not positive.
    @discardableResult
    public func inject(
        _ rule: WireRule,
        for lifetime: Duration? = nil,
        allowsInconclusive: Bool = false
    ) throws(FakeConsulError) -> FaultHandle {
        try inject(.wire(rule), for: lifetime, allowsInconclusive: allowsInconclusive)
    }

    /// Injects a fault while `body` runs, and undoes it afterwards, even if `body` throws.
    ///
    /// - Throws: ``FakeConsulError`` with the code `inconclusive` if the fault is known to have touched nothing,
    ///   unless `allowsInconclusive` is true. Inside `simulate`, the run becomes inconclusive instead.
    public func withFault<Result>(
        _ fault: Fault,
        allowsInconclusive: Bool = false,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        let (handle, needsEvidence) = try await injectForScope(fault, allowsInconclusive: allowsInconclusive)
        let result = try await withCleanup(handle.undo, body)
        guard needsEvidence else { return result }

        let state = await handle.state
        state?.warning.map(Self.warn)
        if let verdict = state == nil
            ? .inconclusive("a reset has discarded the counts of \(handle.id)") : state?.verdict, !verdict.isPass
        {
            throw FakeConsulError(.inconclusive, "\(verdict). To accept that, pass allowsInconclusive: true.")
        }
        return result
    }

    private func injectForScope(_ fault: Fault, allowsInconclusive: Bool) throws -> (FaultHandle, needsEvidence: Bool) {
        let handle = try inject(fault, allowsInconclusive: allowsInconclusive)
        return (handle, loop.simulation == nil && world.requiredFaults.remove(handle.id) != nil)
    }

    /// Adds a wire rule while `body` runs, and removes it afterwards, even if `body` throws.
    ///
    /// - Throws: ``FakeConsulError`` with the code `inconclusive` if the fault is known to have touched nothing,
    ///   unless `allowsInconclusive` is true. Inside `simulate`, the run becomes inconclusive instead.
    public func withFault<Result>(
        _ rule: WireRule,
        allowsInconclusive: Bool = false,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        try await withFault(Fault.wire(rule), allowsInconclusive: allowsInconclusive, isolation: isolation, body)
    }

    /// Undoes all faults, failure modes and wire rules.
    public func healAll() throws(FakeConsulError) {
        try runningHost().perform(.heal)
    }

    /// The active faults, including failure modes and wire rules, in the order of injection.
    package var faults: [FaultState] { world.cluster.faultStates }

    /// The current state of the whole cluster.
    package var cluster: ClusterState { world.cluster.state }

    /// The trace of the run, with its hash and its most recent events.
    package var trace: TraceState { TraceState(host.world.cluster.trace, last: 10_000) }

    /// Makes a server start an election immediately. The default is a random follower.
    ///
    /// - Returns: the candidates.
    /// - Throws: ``FakeConsulError`` if the selector names no running server.
    @discardableResult
    public func forceElection(of candidate: AgentSelector = .follower) throws(FakeConsulError) -> [Agent] {
        termBeforeFault = leaderTerm ?? termBeforeFault
        let names = try runningHost().perform(.elect(candidate)).candidates
        return servers.filter { names.contains($0.name) }
    }
}

/// A handle to an injected fault, failure mode or wire rule.
public struct FaultHandle: Sendable {
    /// The fault's ID, such as `f1`.
    package let id: FaultID
    /// The names of the agents and service instances that the fault has selected. Empty for a rule that names none.
    public let agents: [String]
    let consul: FakeConsul
    /// After a reset, the same ID belongs to another fault.
    let resetCount: Int

    /// The fault's state. After its end, only a fault with a verdict or a warning has one, until the next reset.
    package var state: FaultState? {
        get async {
            await consul.run { $0.host.resetCount == resetCount ? $0.world.faultState(id) : nil }
        }
    }

    /// Undoes the fault. Does nothing if it has already ended.
    public func undo() async {
        await consul.run { consul in
            if !consul.isStopped, consul.host.resetCount == resetCount {
                _ = try? consul.host.perform(.undo(id))
            }
        }
    }
}
