// SPDX-License-Identifier: MIT

import FakeConsul

extension FakeConsul {
    /// Runs a scenario on this cluster, beside your own clients. A manual clock advances until it has ended.
    ///
    /// ```swift
    /// try await withFakeConsul(scenario.options) { consul in
    ///     let worker = Task { try await Worker(consul.url, clock: consul.clock).run() }
    ///     defer { worker.cancel() }
    ///     try await consul.run(scenario)
    /// }
    /// ```
    ///
    /// At its end, the scenario heals all faults, including any that you have injected. Its expectations on
    /// requests count those of your clients. It can't advance the clock or run commands.
    ///
    /// - Throws: `FakeConsulError` with the code `invalidArgument` if the scenario is invalid or doesn't fit the
    ///   cluster, or with its report and the code `simulationFailed` or `inconclusive`; or `CancellationError`.
    @discardableResult
    public func run(
        _ scenario: Scenario,
        fileID: StaticString = #fileID,
        line: UInt = #line
    ) async throws -> ScenarioRun {
        guard !isInRun else { throw FakeConsulError("inside simulate, call sim.run instead") }
        try scenario.checkFits(self)
        try await awaitNewClients()

        let result: ScenarioRun = try await withTestbed(for: "a scenario", at: CallSite(fileID, line)) {
            testbed,
            done in
            var scenario = scenario
            scenario.source.reproduction = "FAKE_CONSUL_SEED=\(testbed.seed)"
            testbed.journal.excludeSimulatedClients()
            let running = try scenario.start(on: testbed, hasOtherClients: true) {
                done(ScenarioRun(withoutControlRuns: $0))
            }
            return { running.actions.undoAll() }
        }

        guard result.passed else {
            let hasFailed = result.verdict.isFailure || result.isAborted
            throw FakeConsulError(hasFailed ? .simulationFailed : .inconclusive, result.description)
        }
        return result
    }
}

extension FakeConsul.Simulation {
    /// Runs a scenario on the simulation's cluster, next to your own tasks.
    ///
    /// ```swift
    /// try await withFakeConsul(scenario.options) { consul in
    ///     try await consul.simulate { sim in
    ///         sim.spawn { try await Worker(transport: sim.transport, clock: sim.clock).run() }
    ///         try await sim.run(scenario)
    ///     }
    /// }
    /// ```
    ///
    /// The times of the steps count from the end of the setup, which includes two seconds of warm-up if the scenario
    /// has loads. At its end, the scenario heals all faults, including any that you have injected. The call
    /// returns once the cluster has converged and the expectations have been checked. If you cancel it, the scenario's
    /// loads stop and its faults are undone.
    ///
    /// Faults, failure modes and wire rules are listed and shrunk like those of `randomFaults`. A step that is left out
    /// still takes its `duration`, or the `down` time of a restart. The expectations describe the whole scenario, so
    /// they apply only to runs that leave out none of its faults, apart from random and optional ones. If the scenario
    /// is inconclusive, or its faults affect no request of your own code, so is the run.
    ///
    /// - Parameters:
    ///   - scenario: the scenario. It can't advance the clock or run commands.
    ///   - fileID: the caller's file, for error messages.
    ///   - line: the caller's line, for error messages.
    /// - Throws: `FakeConsulError` with the code `invalidArgument` if the scenario is invalid, or if the cluster
    ///   doesn't have its servers, client agents, release or configuration; with the code `simulationFailed` if a step
    ///   fails or never runs, the cluster doesn't converge, or an expectation isn't met; or `CancellationError`.
    public func run(_ scenario: Scenario, fileID: StaticString = #fileID, line: UInt = #line) async throws {
        try scenario.rejectPartsOfTheCommand()
        try scenario.checkFits(consul)

        let result: (run: ScenarioRun, isPartial: Bool) =
            try await consul.withTestbed(for: "a scenario", at: CallSite(fileID, line)) { [run] testbed, done in
                let resolved = try scenario.withErrorLocations { () throws(FakeConsulError) in
                    let resolved = try ResolvedScenario(scenario)
                    try resolved.check(on: testbed, isAlone: false)
                    return resolved
                }

                testbed.journal.excludeSimulatedClients()
                run.evidence.hasScenarioFaults =
                    run.evidence.hasScenarioFaults || scenario.actions.contains { $0.action.isFault }

                let filter = FaultFilter(scenario, run.log.faults)
                let running = RunningScenario(
                    resolved,
                    on: testbed,
                    timing: scenario.loads.isEmpty ? .withoutWarmUp : .init(),
                    faultLog: run.log.faults,
                    faultFilter: filter,
                    finish: { finished in
                        let result = ScenarioRun(withoutControlRuns: finished)
                        // The search may choose too few faults to exercise every expectation.
                        if case .inconclusive(let reason) = result.verdict,
                            result.lacksData || !finished.hasChosenFaults
                        {
                            run.evidence.openGap("the scenario: " + reason)
                        }
                        done((result, filter.hasLeftOutFaults))
                    }
                )

                return {
                    // After a failure, the cluster keeps the state that the test may want to inspect.
                    if run.isRunning {
                        running.actions.undoAll()
                    }
                }
            }

        let failures = result.run.failures.map { "\n  " + $0 }.joined()
        if !result.isPartial, !failures.isEmpty {
            throw FakeConsulError(.simulationFailed, "the scenario failed:" + failures)
        }

        // The code that follows may rely on the missing steps. An error of another kind than the original failure makes
        // the shrinker reject this list of faults.
        if result.run.problem != nil || result.run.record.isIncomplete {
            throw FakeConsulError("the scenario cannot finish without the faults that were left out:" + failures)
        }

        try await awaitHalfOpenQueries()
    }
}

extension Scenario {
    /// Throws unless the scenario means the same on this cluster as on its own.
    fileprivate func checkFits(_ consul: FakeConsul) throws(FakeConsulError) {
        func mismatch(_ field: String, _ reason: String) -> FakeConsulError {
            FakeConsulError(reason + "; start the cluster with the scenario's options", field: field)
        }

        let sizes = Self.sizes(of: consul.agents)
        let needed = datacenters.isEmpty ? [(sizes[0].name, servers, clientCount)] : Self.sizes(in: allDatacenters)
        let fits = needed.allSatisfy { name, servers, clients in
            sizes.contains { $0.name == name && $0.servers == servers && $0.clients >= clients }
        }
        guard copyOf.isEmpty || copyOf == consul.options.copyOf else {
            throw mismatch("from", "the cluster is not a copy of \(copyOf)")
        }
        guard !copyOf.isEmpty || fits && needed.count == sizes.count else {
            let reason = "the scenario needs \(Self.describe(needed)), but the cluster has \(Self.describe(sizes))"
            throw mismatch("", reason)
        }

        if let consulVersion, consulVersion != consul.options.consulVersion ?? .defaultRelease {
            throw mismatch("consul_version", "the cluster doesn't simulate Consul \(consulVersion)")
        }
        if !seedData.isEmpty, Files.realPath(of: seedData) != consul.options.seedData.flatMap(Files.realPath) {
            throw mismatch("seed_data", "the cluster has different seed data")
        }
        if !settings.isEmpty, settings != consul.options.configuration {
            throw mismatch("config", "the cluster has a different configuration")
        }

        for (position, action, _) in actions {
            switch action {
            case .advance, .run:
                throw FakeConsulError("\(position): \(action.kindName) is not available in a Swift test")
            default:
                break
            }
        }
    }

    private static func sizes(of agents: [FakeConsul.Agent]) -> [Size] {
        Dictionary(grouping: agents, by: \.datacenter).sorted { $0.key < $1.key }.map { name, agents in
            let servers = agents.count(where: \.isServer)
            return (name, servers, agents.count - servers)
        }
    }

    private static func describe(_ sizes: [Size]) -> String {
        sizes
            .map { "\(counted($0.servers, "server")) and \(counted($0.clients, "client agent")) in \($0.name)" }
            .joined(separator: ", ")
    }
}
