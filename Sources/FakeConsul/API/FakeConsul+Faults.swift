// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Injects a fault, such as a crash, a network partition or a known ``FailureMode``.
    ///
    /// ```swift
    /// let crash = try await consul.inject(.crash(.leader), for: .seconds(30))
    /// await crash.undo()                                    // ends it earlier
    /// try await consul.inject(.fail(.indexGoesBack))
    /// try await consul.inject(.wire(.get("/v1/kv/*"), .reset(), probability: 0.1))
    /// ```
    ///
    /// The call returns when the fault has settled: after `.fail(.startsEmpty)`, for example, there is a leader again.
    /// A manual clock advances as far as that needs. An outage, such as a crash, has settled as soon as it begins.
    ///
    /// - Parameters:
    ///   - fault: the fault.
    ///   - lifetime: the virtual time after which the fault ends. If nil, it lasts until you undo it.
    ///   - allowsInconclusive: true to let the test pass even if the fault touches nothing, or if the test has no
    ///     client.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` if the fault cannot be applied. In that case, nothing changes. After scaling, also
    ///   throws ``FakeConsulError/Code/startFailed`` if an instance can't listen. That instance is dead.
    @discardableResult
    public func inject(
        _ fault: Fault,
        for lifetime: Duration? = nil,
        allowsInconclusive: Bool = false,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws(FakeConsulError) -> FaultHandle {
        do throws(FakeConsulError) {
            let injection = Injection(fault, lifetime: lifetime)
            let state = try start(injection)
            if !allowsInconclusive {
                world.requiredFaults.insert(state.id)
            }

            let handle = FaultHandle(
                id: state.id,
                agents: state.agents,
                needsEvidence: state.needsEvidence,
                consul: self,
                resetCount: host.resetCount
            )
            try await settleUnlessCancelled(after: .inject(injection))
            return handle
        } catch {
            throw error.called(at: filePath, line)
        }
    }

    /// The operation has been performed, so a cancelled caller still needs its result.
    private func settleUnlessCancelled(after operation: ControlOperation) async throws(FakeConsulError) {
        do {
            try await settle(after: operation)
        } catch {
            if let error = error as? FakeConsulError {
                throw error
            }
        }
    }

    private func start(_ injection: Injection) throws(FakeConsulError) -> FaultState {
        termBeforeFault = leaderTerm ?? termBeforeFault
        let state = try runningHost().perform(.inject(injection)).faults[0]
        if case .scale(let name, _, _) = injection.fault {
            for instance in world.cluster.members(of: try world.cluster.group(named: name)) where instance.exists {
                if let error = instance.listenError {
                    throw FakeConsulError(.startFailed, "instance \(instance.name) failed to listen: \(error)")
                }
            }
        }
        return state
    }

    /// Injects a fault while `body` runs, and undoes it afterwards, even if `body` throws.
    ///
    /// - Throws: ``FakeConsulError`` with the code `inconclusive` if the fault is known to have touched nothing,
    ///   unless `allowsInconclusive` is true. Inside `simulate`, the run becomes inconclusive instead.
    public func withFault<Result>(
        _ fault: Fault,
        allowsInconclusive: Bool = false,
        filePath: String = #filePath,
        line: Int = #line,
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async throws -> Result {
        let handle = try await inject(fault, allowsInconclusive: allowsInconclusive, filePath: filePath, line: line)
        // Any other fault only needs a client by the end of the test.
        let needsEvidence = await run { consul in
            handle.needsEvidence && consul.loop.simulation == nil
                && consul.world.requiredFaults.remove(handle.id) != nil
        }
        let result = try await withCleanup(handle.undo, body)
        guard needsEvidence else { return result }

        let state = await handle.state
        state?.warning.map(warn)
        if let verdict = state == nil
            ? .inconclusive("a reset has discarded the counts of \(handle.id)") : state?.verdict, !verdict.isPass
        {
            let reason = "\(verdict). To accept that, pass allowsInconclusive: true."
            throw FakeConsulError(.inconclusive, reason).called(at: filePath, line)
        }
        return result
    }

    fileprivate func undo(_ fault: FaultHandle) async {
        guard !isStopped, host.resetCount == fault.resetCount else { return }

        if (try? host.perform(.undo(fault.id)))?.faults.isEmpty == false {
            try? await settle(after: .undo(fault.id))
        }
    }

    /// Undoes all faults, failure modes and wire rules.
    public func healAll() async throws(FakeConsulError) {
        try runningHost().perform(.heal)
        try await settleUnlessCancelled(after: .heal)
    }

    /// The active faults, including failure modes and wire rules, in the order of injection.
    package var faults: [FaultState] { world.cluster.faultStates }

    /// The current state of the whole cluster.
    package var cluster: ClusterState { world.cluster.state }

    /// The trace of the run, with its hash and its most recent events.
    package var trace: TraceState { TraceState(host.world.cluster.trace, last: 10_000) }

    /// Makes a server start an election, and returns when that has settled. The default is a random follower.
    ///
    /// - Returns: the candidates.
    /// - Throws: ``FakeConsulError`` if the selector names no running server.
    @discardableResult
    public func forceElection(of candidate: AgentSelector = .follower) async throws(FakeConsulError) -> [Agent] {
        termBeforeFault = leaderTerm ?? termBeforeFault
        let names = try runningHost().perform(.elect(candidate)).candidates
        try await settleUnlessCancelled(after: .elect(candidate))
        return servers.filter { names.contains($0.name) }
    }
}

/// A handle to an injected fault, failure mode or wire rule.
public struct FaultHandle: Sendable {
    /// The fault's ID, such as `f1`.
    package let id: FaultID
    /// The names of the agents and service instances that the fault has selected. Empty for a rule that names none.
    public let agents: [String]
    /// True if the fault is meant to affect the requests that are sent while it lasts.
    let needsEvidence: Bool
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
        await consul.undo(self)
    }
}

extension FakeConsul.Condition {
    /// A wire rule with the action `hold` is holding at least `count` requests. Undo the rule to release them.
    ///
    /// ```swift
    /// let hold = try await consul.inject(.wire(.put("/v1/kv/counter"), .hold(), count: 1))
    /// async let increment = counter.increment()
    /// try await consul.wait(for: .held(by: hold))
    /// try await consul.kv.put("counter", "7")
    /// await hold.undo()
    /// ```
    public static func held(by rule: FaultHandle, count: Int = 1) -> Self {
        Self(cause: .either, minimum: count, expectsClient: true) { consul in
            let isCurrent = rule.consul === consul && rule.resetCount == consul.host.resetCount
            let held: Int? = isCurrent ? consul.world.faultState(rule.id)?.held : nil
            guard (held ?? 0) < count else { return nil }

            return FakeConsul.UnmetCondition(
                missing: "\(rule.id) did not hold \(counted(count, "request")) within",
                actual: held.map { "it holds \($0)" } ?? "it is not an active wire rule with the action hold"
            )
        }
    }
}
