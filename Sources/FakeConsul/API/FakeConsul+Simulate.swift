// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Runs your own code inside the simulation, so that virtual time and the seed apply to it, too.
    ///
    /// ```swift
    /// try await consul.simulate { sim in
    ///     let workers = sim.clients.map { Worker(transport: $0.transport, clock: sim.clock) }
    ///     for worker in workers {
    ///         sim.spawn { try await worker.run() }
    ///     }
    ///
    ///     sim.always("at most one leader") { workers.count(where: \.isLeader) <= 1 }
    ///     try await sim.randomFaults(for: .seconds(600))
    ///     try await sim.eventually("a leader", within: .seconds(60)) { workers.contains(where: \.isLeader) }
    /// }
    /// ```
    ///
    /// The body and all tasks that it starts run one at a time, in an order that the seed picks. Whenever all of them
    /// wait, the clock moves to the next event. When the body returns, the run continues until each ``ClientRule`` has
    /// decided whether your code has recovered. Then the remaining tasks are cancelled.
    ///
    /// A task that leaves the simulation fails the run when it comes back, uses the simulation, or sleeps on a real
    /// clock. Not every such task can be noticed, so check with `eventually` that your code has done its work.
    ///
    /// Each run gets a new cluster without ports. If the run fails, the body runs again several times to find the
    /// shortest list of faults that causes the failure. So create all state, and set up all data, inside the body.
    /// Afterwards you can inspect the cluster of the last run. See `docs/guides/swift-simulation.md`.
    ///
    /// - Parameters:
    ///   - timeLimit: the virtual time after which a body that hasn't returned fails.
    ///   - allowsInconclusive: true to return the report of a run that lacks evidence, instead of throwing.
    ///   - disabledRules: the rules that the code may violate, such as ``ClientRule/noBackOff``.
    ///   - function: the test's name for the command that reproduces a failed run, unless the simulation knows it.
    ///   - fileID: the caller's file, for error messages.
    ///   - line: the caller's line, for error messages.
    ///   - body: the test.
    /// - Returns: the summary of the run. In a test with several seeds, it may have violated a rule: the search then
    ///   continues, and its last call throws.
    /// - Throws: ``FakeConsulError`` with the code `simulationFailed` if the run fails, `outsideSimulation` if a task
    ///   has left the simulation, `inconclusive` if the run lacks evidence, or `invalidArgument` if the cluster has
    ///   been used before; or `CancellationError`.
    @discardableResult
    public func simulate(
        timeLimit: Duration = .seconds(3600),
        allowsInconclusive: Bool = false,
        disabledRules: Set<ClientRule> = [],
        function: String = #function,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ body: @escaping @Sendable (Simulation) async throws -> Void
    ) async throws -> SimulationReport {
        try checkIsUnused()
        let (search, run) = try test.seedRun.map { ($0.search, $0.run) } ?? makeSingleRun()

        isSimulating = true
        defer {
            isSimulating = false
            if isStopPending {
                stop()
            }
        }

        let callSite = CallSite(fileID, line)
        let body: @Sendable (Simulation) async throws -> Void = { sim in
            try await body(sim)
            try await sim.awaitRecovery()
        }

        test.seedRun?.beginSimulation()
        var outcome = try await runOnce(
            body,
            at: callSite,
            run.settings,
            timeLimit: timeLimit,
            disabledRules: disabledRules
        )
        test.seedRun?.endFirstRun(.init(run: outcome, allowsInconclusive: allowsInconclusive))
        try await test.seedRun?.turn.wait()

        search.record(outcome, of: run)
        test.seedRun?.printNotices()
        // The reruns of an earlier run get a new call of the test, whose body may depend on its seed.
        while let rerun = search.state({ $0.currentID == run.id ? $0.nextRerun() : nil }) {
            outcome = try await runOnce(
                body,
                at: callSite,
                rerun.settings,
                timeLimit: timeLimit,
                disabledRules: disabledRules
            )
            search.record(outcome, of: rerun)
            test.seedRun?.printNotices()
        }

        guard let diagnosis = search.state({ $0.diagnosis }) else {
            if test.seedRun == nil {
                runSummary { $0 = search.snapshot.summary }
            }
            if !allowsInconclusive, search.state({ $0.headline == nil }) {
                try checkEvidence(of: outcome, named: run.name)
            }
            return outcome.report
        }

        let name = test.name ?? TestName(caller: function)
        let description = Diagnosis.Test(
            name: name.baseName,
            command: name.command,
            advice: Self.repeatabilityAdvice,
            commandNote: name.isGuess
                ? "If \(name.function) is a helper, put the name of its test in the command below." : nil
        )
        throw diagnosis.report(for: description)
    }

    /// Starts a cluster, runs your own code inside it, and stops it.
    ///
    /// The run is the same as with
    /// ``simulate(timeLimit:allowsInconclusive:disabledRules:function:fileID:line:_:)``. Without the
    /// trait, a failed `#expect` doesn't end the run and isn't shrunk, so use `always` and `eventually`.
    ///
    /// - Returns: the summary of the run.
    /// - Throws: ``FakeConsulError`` if the cluster cannot start or the run fails, or `CancellationError`.
    @discardableResult
    public static func simulate(
        _ options: Options = Options(),
        timeLimit: Duration = .seconds(3600),
        allowsInconclusive: Bool = false,
        disabledRules: Set<ClientRule> = [],
        function: String = #function,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ body: @escaping @Sendable (Simulation) async throws -> Void
    ) async throws -> SimulationReport {
        try await runTest(on: start(options, for: TestName(caller: function), isIsolated: true)) {
            try await $0.simulate(
                timeLimit: timeLimit,
                allowsInconclusive: allowsInconclusive,
                disabledRules: disabledRules,
                fileID: fileID,
                line: line,
                body
            )
        }
    }

    /// Runs a test as the trait does, and returns the summary. For `Benchmarks/` only, which has no test framework.
    @_spi(Benchmarks) public static func search(
        _ options: Options,
        seeds: ClosedRange<Int>,
        parallel: Bool,
        function: String = #function,
        _ test: @Sendable (FakeConsul) async throws -> Void
    ) async throws -> String {
        try await SeedRunner(options, seeds: seeds, isParallel: parallel, name: TestName(function)).run(test) ?? ""
    }

    /// Returns the only run of a test without a range of seeds.
    private func makeSingleRun() throws(FakeConsulError) -> (SharedSearch, SeedSearch.Run) {
        // A schedule belongs to one seed. A test that sets its own seeds also runs others, which get random faults.
        var options = try SeedSearch.Options(seeds: [seed])
        options.reproduction = try SearchVariables.current.get().reproduction().flatMap { $0.seed == seed ? $0 : nil }

        let search = try SharedSearch(options, rememberedAs: nil, .none)
        guard let run = search.nextRun() else { preconditionFailure("a new search has a run") }
        return (search, run)
    }

    /// Throws if a run that has not failed is inconclusive.
    private func checkEvidence(of outcome: SimulationOutcome, named name: String) throws {
        guard case .inconclusive(let reason) = outcome.report.verdict else { return }

        // Other seeds can make up for missing requests, faults and conditions, but not for a check that wasn't made.
        let reasons = test.seedRun == nil ? [reason] : outcome.gaps
        if !reasons.isEmpty {
            throw FakeConsulError.inconclusive(name, reasons.joined(separator: "; "), report: outcome.report)
        }
    }

    /// Throws if something has happened to the cluster that the new cluster of `simulate` would silently lack.
    private func checkIsUnused() throws(FakeConsulError) {
        _ = try runningHost()
        guard !isSimulating, !hasSimulated else {
            throw FakeConsulError("simulate can only be called once for each FakeConsul")
        }

        let cluster = world.cluster
        guard cluster.journal.total == 0, cluster.faults.active.isEmpty else {
            throw FakeConsulError("simulate starts a new cluster, so set up data and faults inside its body")
        }
    }

    /// Runs the body once, on a new cluster.
    private func runOnce(
        _ body: @escaping @Sendable (Simulation) async throws -> Void,
        at callSite: CallSite,
        _ settings: RunSettings,
        timeLimit: Duration,
        disabledRules: Set<ClientRule>
    ) async throws -> SimulationOutcome {
        try Task.checkCancellation()
        guard !isStopPending else { throw FakeConsulError.stopped }

        restartInIsolation(for: settings.schedule)
        let run = SimulationRun(on: host, settings, timeLimit: timeLimit, disabledRules: disabledRules)
        let outcome = await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                run.begin({ try await body(Simulation(consul: self, run: run)) }, at: callSite) {
                    continuation.resume(returning: $0)
                }
            }
        } onCancel: { [loop] in
            loop.perform { run.fail(.cancelled) }
        }

        if outcome.faults.schedule.isOnlySeed {
            schedule { $0 = outcome.faults.schedule }
        }
        guard !isStopPending else { throw FakeConsulError.stopped }
        guard outcome.failure?.isCancellation != true else { throw CancellationError() }
        return outcome
    }

    private static let repeatabilityAdvice = """
        Look for state that outlives the body, the real clock, UUIDs or random numbers that don't come from \
        sim.makeRandomNumberGenerator(), and code that depends on the order of a Dictionary or a Set, \
        such as JSONEncoder without .sortedKeys. If seeds share state, run them with parallel: false.
        """
}
