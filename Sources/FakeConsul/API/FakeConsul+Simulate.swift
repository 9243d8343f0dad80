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
    /// wait, the clock moves to the next event. When the body returns, the remaining tasks are cancelled.
    ///
    /// A task that leaves the simulation fails the run when it comes back, uses the simulation, or sleeps on a real
    /// clock. Not every such task can be noticed, so check with `eventually` that your code has done its work.
    ///
    /// Each run gets a new cluster without ports. If the run fails, the body runs again several times to find the
    /// shortest list of faults that causes the failure. So create all state, and set up all data, inside the body.
    /// Afterwards you can inspect the cluster of the last run. See <doc:SimulationTesting>.
    ///
    /// - Parameters:
    ///   - timeLimit: the virtual time after which a body that hasn't returned fails.
    ///   - allowsInconclusive: true to return the report of a run that lacks evidence, instead of throwing.
    ///   - function: the test's name for the command that repeats a failed run, unless the simulation knows it.
    ///   - fileID: the caller's file, for error messages.
    ///   - line: the caller's line, for error messages.
    ///   - body: the test.
    /// - Returns: the summary of the run.
    /// - Throws: ``FakeConsulError`` with the code `simulationFailed` if the run fails, `outsideSimulation` if a task
    ///   has left the simulation, `inconclusive` if the run lacks evidence, or `invalidArgument` if the cluster has
    ///   been used before; or `CancellationError`.
    @discardableResult
    public func simulate(
        timeLimit: Duration = .seconds(3600),
        allowsInconclusive: Bool = false,
        function: String = #function,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ body: @escaping @Sendable (Simulation) async throws -> Void
    ) async throws -> SimulationReport {
        try checkIsUnused()
        let settings = SimulationRun.Settings(timeLimit: timeLimit, faults: try faultsFromEnvironment())

        isSimulating = true
        defer {
            isSimulating = false
            if isStopPending {
                stop()
            }
        }

        let test = SimulationTest(consul: self, body: body, callSite: CallSite(fileID, line))
        options.seedRun?.beginSimulation()
        let outcome = try await test.run(settings)
        try await checkEvidence(of: outcome, allowsInconclusive: allowsInconclusive)
        guard outcome.failure != nil else { return outcome.report }

        let name = (options.testName ?? function).prefix { $0 != "(" }
        throw try await test.diagnose(outcome, settings, name: String(name))
    }

    /// Starts a cluster, runs your own code inside it, and stops it.
    ///
    /// The run is the same as with ``simulate(timeLimit:allowsInconclusive:function:fileID:line:_:)``. Without the
    /// trait, a failed `#expect` doesn't end the run and isn't shrunk, so use `always` and `eventually`.
    ///
    /// - Returns: the summary of the run.
    /// - Throws: ``FakeConsulError`` if the cluster cannot start or the run fails, or `CancellationError`.
    @discardableResult
    public static func simulate(
        _ options: Options,
        timeLimit: Duration = .seconds(3600),
        allowsInconclusive: Bool = false,
        function: String = #function,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ body: @escaping @Sendable (Simulation) async throws -> Void
    ) async throws -> SimulationReport {
        var options = options
        options.startsIsolated = true
        return try await withFakeConsul(options, function: function) {
            try await $0.simulate(
                timeLimit: timeLimit,
                allowsInconclusive: allowsInconclusive,
                fileID: fileID,
                line: line,
                body
            )
        }
    }

    /// Hands in the first run's summary, waits for the seed's turn, and throws if the run is inconclusive.
    private func checkEvidence(of outcome: SimulationOutcome, allowsInconclusive: Bool) async throws {
        let hasFailed = outcome.failure != nil
        if let run = options.seedRun {
            run.endFirstRun(
                .init(summary: outcome.summary, hasFailed: hasFailed, allowsInconclusive: allowsInconclusive)
            )
            try await run.turn.wait()
        } else if !hasFailed {
            runSummary { $0 = outcome.summary }
        }

        guard case .inconclusive(let reason) = outcome.report.verdict, !allowsInconclusive else { return }

        // Other seeds can make up for missing requests, faults and conditions, but not for a check that wasn't made.
        let reasons = options.seedRun == nil ? [reason] : outcome.gaps
        if !reasons.isEmpty {
            throw FakeConsulError.inconclusive("Seed \(seed)", reasons.joined(separator: "; "), report: outcome.report)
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

    /// The value of `FAKE_CONSUL_FAULTS`: the numbers of the only faults to inject, or `none`.
    private func faultsFromEnvironment() throws(FakeConsulError) -> Set<Int>? {
        guard let text = Environment["FAKE_CONSUL_FAULTS"] else { return nil }

        // The numbers belong to one seed. A test that sets its own seeds also runs others, which get all their faults.
        guard let owner = try Options.seedFromEnvironment() else {
            throw FakeConsulError("requires FAKE_CONSUL_SEED, or must be unset", field: "FAKE_CONSUL_FAULTS")
        }
        guard owner == seed else { return nil }

        let parts = text == "none" ? [] : text.split(separator: ",")
        let numbers = parts.compactMap { Int($0) }
        guard numbers.count == parts.count else {
            throw FakeConsulError("must be numbers such as 2,5, or none", field: "FAKE_CONSUL_FAULTS")
        }
        return Set(numbers)
    }

    /// Runs the body once, on a new cluster.
    fileprivate func runOnce(
        _ test: SimulationTest,
        _ settings: SimulationRun.Settings
    ) async throws -> SimulationOutcome {
        try Task.checkCancellation()
        guard !isStopPending else { throw FakeConsulError.stopped }

        restartInIsolation()
        let run = SimulationRun(on: host, settings)
        let outcome = await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                run.begin({ try await test.body(Simulation(consul: self, run: run)) }, at: test.callSite) {
                    continuation.resume(returning: $0)
                }
            }
        } onCancel: { [loop] in
            loop.perform { run.fail(.cancelled) }
        }

        eventFeed?.finish()
        guard !isStopPending else { throw FakeConsulError.stopped }
        guard outcome.failure?.isCancellation != true else { throw CancellationError() }
        return outcome
    }
}

/// The body of a call to `simulate`, which can run many times.
private struct SimulationTest: Sendable {
    let consul: FakeConsul
    let body: @Sendable (FakeConsul.Simulation) async throws -> Void
    let callSite: CallSite

    func run(_ settings: SimulationRun.Settings) async throws -> SimulationOutcome {
        try await consul.runOnce(self, settings)
    }

    /// Checks that a failure repeats, shrinks its faults, and returns the error that reports it.
    func diagnose(
        _ first: SimulationOutcome,
        _ settings: SimulationRun.Settings,
        name: String
    ) async throws -> FakeConsulError {
        if let failure = first.failure, failure.kind == .escape {
            return FakeConsulError(.outsideSimulation, "The run cannot be repeated, because \(failure.message)")
        }

        var settings = settings
        settings.isRerun = true
        let notRepeatable = FakeConsulError(
            .simulationFailed,
            FailureReport(run: first.report).text + "\n" + Self.notRepeatable,
            report: first.report
        )

        var shortest = first
        if !first.report.faults.isEmpty {
            guard try await rerun(first, settings) != nil else { return notRepeatable }
            shortest = try await shrink(first, settings)
        }
        if shortest.report.faults != first.report.faults {
            settings.faults = Set(shortest.report.faults.map(\.number))
        }

        // This is exactly the run that the command repeats. It also leaves its cluster and its recording behind.
        settings.recordsTimeline = true
        guard let last = try await rerun(shortest, settings) else { return notRepeatable }

        var variables = "FAKE_CONSUL_SEED=\(first.report.seed)"
        if let numbers = settings.faults?.sorted().map(String.init) {
            variables += " FAKE_CONSUL_FAULTS=" + (numbers.isEmpty ? "none" : numbers.joined(separator: ","))
        }

        let command = "\(variables) swift test --filter \(name)"
        let report = FailureReport(run: last.report, faultCount: first.report.faults.count, details: last.details)
        let lines = [report.text, save(report, name: name, command: command), "Repeat it with: " + command]

        // The final line break keeps XCTest's closing quote out of the command.
        return FakeConsulError(
            .simulationFailed,
            lines.compactMap { $0 }.map { $0 + "\n" }.joined(),
            report: last.report
        )
    }

    /// Writes the HTML report, if any, and returns the line that says where it is.
    private func save(_ report: FailureReport, name: String, command: String) -> String? {
        let directory = consul.options.reportDirectory ?? ReportFile.defaultDirectory
        guard !directory.isEmpty, let html = report.html(title: name, command: command) else { return nil }

        do {
            return try "HTML timeline: " + ReportFile.write(html, of: report.run, test: name, to: directory)
        } catch {
            return "Cannot write the HTML timeline: " + error.message
        }
    }

    /// Repeats a run. Returns nil if it takes a different course.
    private func rerun(
        _ outcome: SimulationOutcome,
        _ settings: SimulationRun.Settings
    ) async throws -> SimulationOutcome? {
        let again = try await run(settings)

        // The messages of the same failure may differ in details.
        var expected = outcome.report
        expected.verdict = again.report.verdict
        return again.report == expected && again.failure?.kind == outcome.failure?.kind ? again : nil
    }

    /// Removes faults for as long as the run fails in the same way.
    private func shrink(
        _ first: SimulationOutcome,
        _ settings: SimulationRun.Settings
    ) async throws -> SimulationOutcome {
        var best = first
        var shrinker = Shrinker(first.report.faults.map(\.number))
        while let candidate = shrinker.nextCandidate() {
            var settings = settings
            settings.faults = Set(candidate)
            let outcome = try await run(settings)

            if outcome.failure?.kind == first.failure?.kind {
                best = outcome
                shrinker.accept(outcome.report.faults.map(\.number))
            }
        }

        return best
    }

    private static let notRepeatable = """
        Another run with the same seed took a different course, so the seed may not reproduce this failure. Look for \
        state that outlives the body, the real clock, UUIDs or random numbers that don't come from \
        sim.makeRandomNumberGenerator(), and code that depends on the order of a Dictionary or a Set, \
        such as JSONEncoder without .sortedKeys. If seeds share state, run them with parallel: false.
        """
}
