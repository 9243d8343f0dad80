// SPDX-License-Identifier: MIT

/// Starts a simulated Consul, passes it to `body`, and stops it when `body` returns or throws.
///
/// ```swift
/// try await withFakeConsul(.init(servers: 3, acl: .denyByDefault)) { consul in
///     let client = MyConsulClient(consul.url)
///     ...
/// }
/// ```
///
/// If `body` throws, the seed and the last requests are printed. Import `FakeConsulTesting` to also get them after a
/// failed `#expect` or `XCTAssert`.
///
/// - Parameters:
///   - options: the cluster's size and settings.
///   - function: the test's name, for reports and recordings. A helper should pass on its own caller's.
///   - isolation: the actor that `body` runs on.
///   - body: the test.
/// - Returns: the result of `body`.
/// - Throws: ``FakeConsulError`` if the simulation cannot start, if a spawned task fails, or with the code
///   `inconclusive` if a fault is known to have affected no client; or any error that `body` throws.
@_disfavoredOverload
public func withFakeConsul<Result>(
    _ options: FakeConsul.Options = FakeConsul.Options(),
    function: String = #function,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (FakeConsul) async throws -> Result
) async throws -> Result {
    try await runTest(options, caller: function, body)
}

/// Implements `withFakeConsul`.
package func runTest<Result>(
    _ options: FakeConsul.Options,
    caller: String,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (FakeConsul) async throws -> Result
) async throws -> Result {
    try await runTest(on: FakeConsul.start(options, for: TestName(caller: caller))) { consul in
        // Capturing the isolation keeps this closure on the caller's actor.
        _ = isolation
        do {
            let result = try await consul.withTestScope {
                _ = isolation
                return try await body(consul)
            }
            try await consul.endTasks()
            return result
        } catch {
            consul.hasFailed { $0 = $0 || !(error is CancellationError) }
            throw error
        }
    }
}

/// Runs a test, makes the checks at its end, and stops the simulation in any case.
package func runTest<Result>(
    on consul: FakeConsul,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (FakeConsul) async throws -> Result
) async throws -> Result {
    try await withCleanup({ await consul.stop() }) {
        let result = try await body(consul)
        try await consul.finishTest()
        return result
    }
}

/// Runs `body` and then `cleanup`, even if `body` throws.
package func withCleanup<Result>(
    _ cleanup: () async -> Void,
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Result
) async rethrows -> Result {
    do {
        let result = try await body()
        await cleanup()
        return result
    } catch {
        await cleanup()
        throw error
    }
}

/// Support for test frameworks.
extension FakeConsul {
    /// Throws if the tests run inside another simulation, whose faults would not reach a fixture's cluster.
    package static func checkIsNotEnclosed(environment: (String) -> String? = { Environment[$0] }) throws {
        guard environment(Host.enclosingVariable) != nil else { return }

        throw FakeConsulError(
            "the tests run inside `fake-consul run` or a scenario, whose faults would not reach a second cluster. "
                + "Run them directly, or connect to CONSUL_HTTP_ADDR. To start one anyway, unset \(Host.enclosingVariable)."
        )
    }

    /// Ends the tasks of a test whose body has returned, and throws if they have failed or the test lacks evidence.
    package func finishTest() async throws(FakeConsulError) {
        // The failure has been reported, and its report lists the errors of the tasks.
        guard !hasTestFailed else { return }

        try await endTasks()
        try checkFaultsHadEffect()
    }

    /// Throws if a fault is known to have touched nothing, or a client was given an agent without a port, unless the
    /// test has failed anyway.
    private func checkFaultsHadEffect() throws(FakeConsulError) {
        if let message = missingPort({ $0 }), !hasTestFailed {
            throw FakeConsulError(message)
        }
        guard let (gaps, warnings) = (try? runningHost())?.world.takeFaultEvidence(), !hasTestFailed else { return }

        warnings.forEach(warn)
        guard let gap = gaps.first else { return }

        let advice = "To accept that, inject it with allowsInconclusive: true."
        throw FakeConsulError(.inconclusive, "\(Verdict.inconclusive(gap)). \(advice)")
    }

    /// The warnings that this process has printed. The cases and the seeds of a test would repeat them.
    private static let printedWarnings = Locked<Set<String>>([])

    nonisolated func warn(_ warning: String) {
        warnings { $0.append(warning) }
        let line = "FakeConsul warning\(testName.isEmpty ? "" : " in " + testName): \(warning)"
        if Self.printedWarnings({ $0.insert(line).inserted }) {
            print(line)
        }
    }

    /// Prepares a shared simulation for its next test, which only sees its own requests.
    package func beginSharedTest(_ name: TestName) async throws {
        let isFirst = sharingTest { exchange(&$0, with: name) } == nil
        if !isFirst {
            try await recover()
        }

        try runningHost().perform(.clearJournal)
        host.world.beginTest()
        host.world.recordTimeline(listsInProcessClients: true)
    }

    /// Reports on that test, ends its tasks, and undoes its faults.
    package func endSharedTest() async {
        printDiagnostics()
        _ = await cancelTasks()
        tasks.reset()

        let hasFailed = self.hasFailed { exchange(&$0, with: false) }
        hasEarlierFailure { $0 = $0 || hasFailed }
        hasShownSeed { $0 = false }

        host.world.requiredFaults = []
        _ = try? runningHost().perform(.heal)
        _ = try? runningHost().perform(.clearJournal)
    }

    /// True if the test has been marked as failed.
    package nonisolated var hasTestFailed: Bool { hasFailed { $0 } }

    /// Marks the test as failed, so that its recording is kept.
    ///
    /// - Returns: a hint for the test report, with the seed that reproduces the run and the command that replays the
    ///   recording.
    package nonisolated func markTestFailed() -> String {
        hasFailed { $0 = true }
        hasShownSeed { $0 = true }
        var message = "FakeConsul ran with " + schedule { $0.assignment }
        if let run = test.seedRun, !run.hasPorts, !run.hasSimulated {
            message += ", and without ports, because the first seed called simulate"
        }
        return replayCommand.map { message + "; replay with: " + $0 } ?? message
    }

    package nonisolated var testName: String { (sharingTest { $0 } ?? test.name)?.function ?? "" }

    /// The line to print for a test without a range of seeds; nil if it has failed, or has not called `simulate`.
    package nonisolated var summaryIfPassed: String? {
        hasTestFailed ? nil : runSummary { $0 }.map { "\(testName): \($0)" }
    }

    /// False while a lower seed of the test has not passed. See `SeedRunner`.
    package nonisolated var hasTurn: Bool { test.seedRun?.turn.isOpen ?? true }

    /// Waits until all lower seeds of the test have passed. Returns false if this seed is discarded instead.
    package nonisolated func awaitTurn() async -> Bool {
        await test.seedRun?.awaitDecision()
        return hasTurn
    }

    /// The command that replays the recording; nil if there is none.
    package nonisolated var replayCommand: String? { recording.isEmpty ? nil : "fake-consul replay " + recording }

    /// True if the caller runs on the simulation's thread.
    package nonisolated var isOnSimulationThread: Bool { loop.isCurrent }

    /// The run of `simulate` that the caller is part of. The test's other tasks are part of none.
    nonisolated var callersRun: SimulationRun? {
        loop.isCurrent || SimulatedTask.current.get() != nil ? loop.simulation : nil
    }

    /// True if the caller is part of a run of `simulate`.
    package nonisolated var isInRun: Bool { callersRun != nil }

    /// True if the caller is part of a run of `simulate` that only repeats a failed one.
    package nonisolated var isInRerun: Bool { callersRun?.settings.isRerun == true }

    /// True if the caller's process was killed, or a flood has ended its run. Its failures then don't count.
    package nonisolated var isInterrupted: Bool {
        loop.isCurrent && (SimulatedTask.current.get()?.process?.state == .dead || loop.simulation?.log.flood != nil)
    }

    /// Ends the caller's run of `simulate`, if any, because the test framework has recorded a failure in it.
    package nonisolated func failSimulation(_ message: String, inFile path: String, line: Int) {
        guard let run = callersRun else { return }

        let place = "\(path.split(separator: "/").last ?? ""):\(line)"
        loop.perform { run.fail(.check(message, at: place)) }
    }

    /// Removes the recording of a finished test, unless the test has failed.
    package nonisolated func removeRecordingIfPassed() {
        if !hasTestFailed, !hasEarlierFailure({ $0 }) {
            removeRecording()
        }
    }

    nonisolated func removeRecording() {
        if !recording.isEmpty {
            try? Files.remove(recording)
        }
    }
}
