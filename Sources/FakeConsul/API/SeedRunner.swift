// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Performs the runs of a `SeedSearch` for a Swift test. The trait and XCTest both use it.
///
/// Seeds overlap only in `simulate`. A seed's test starts when that of the previous seed has called `simulate` or has
/// ended. After its first run, `simulate` waits for the seed's *turn*, which comes when all lower seeds have passed.
/// The runner thus shrinks and reports only the lowest seed that fails. A test that doesn't simulate runs serially.
/// A search that has found only rule violations calls the test once more at the end, for the reruns and the report.
package struct SeedRunner: Sendable {
    package typealias Test = @Sendable (FakeConsul) async throws -> Void

    /// Tests replace this, so that they depend neither on the machine nor on each other.
    package static let capacity = TaskLocal(wrappedValue: SeedCapacity(cores: Threads.processors))

    private let options: FakeConsul.Options
    private let name: TestName
    private let search: SharedSearch
    private let isParallel: Bool
    private let configuration: AgentConfiguration

    private static let progressInterval = Duration.seconds(10)

    /// - Parameters:
    ///   - seeds: not `UInt64`, because Swift 6.3 can't infer that type for a literal range inside `@Test(…)`.
    ///   - id: a unique name under which to remember a failure; nil not to.
    package init(
        _ options: FakeConsul.Options,
        seeds: ClosedRange<Int>,
        regressions: [String] = [],
        isParallel: Bool,
        name: TestName,
        id: String? = nil
    ) throws(FakeConsulError) {
        guard options.seed == nil else { throw FakeConsulError("set either seed or seeds, not both") }
        guard seeds.lowerBound >= 0 else { throw FakeConsulError("must not be negative", field: "seeds") }

        let all = UInt64(seeds.lowerBound)...UInt64(seeds.upperBound)
        search = try SharedSearch(
            .init(seeds: all, regressions: regressions),
            rememberedAs: id.map { "\($0) \(seeds)" },
            SearchVariables.current.get()
        )
        self.options = options
        self.name = name

        let first = options.recording(name)
        configuration = try FakeConsul.configuration(for: first)
        // Only one simulation at a time can record to a file.
        let sharesFile = !configuration.simulation.recording.isEmpty && first.recordingFile == options.recordingFile
        self.isParallel = isParallel && !sharesFile
    }

    /// Runs the seeds. One has failed if `test` throws, or marks its simulation as failed.
    ///
    /// - Returns: the line to print, if all seeds have passed, and there is something to report.
    /// - Throws: the error of the lowest seed that fails, or ``FakeConsulError`` if the seeds together lack evidence.
    package func run(_ test: Test) async throws -> String? {
        try await withoutActuallyEscaping(test) { test in
            try await withThrowingDiscardingTaskGroup { group in
                defer { group.cancelAll() }
                return try await run(test, in: &group)
            }
        }
    }

    private func run(
        _ test: @escaping Test,
        in group: inout ThrowingDiscardingTaskGroup<any Error>
    ) async throws -> String? {
        let (changes, onChange) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        var queue = RunQueue()
        var nextProgress = ContinuousClock.now + Self.progressInterval
        defer {
            search.rememberResult()
            for run in queue.active {
                run.discard()
            }
        }

        onChange.yield()
        for await _ in changes where !Task.isCancelled {
            guard try queue.collectResults() else { return nil }
            printProgress(ifDue: &nextProgress)

            while let run = reserveRun(after: queue, onChange: { onChange.yield() }) {
                group.addTask { [previous = queue.active.last] in await perform(test, run, after: previous) }
                queue.append(run)
            }

            guard let lowest = queue.active.first else {
                return try conclude(allowsInconclusive: queue.allowsInconclusive)
            }
            lowest.giveTurn()
        }
        throw CancellationError()
    }

    private func printProgress(ifDue deadline: inout ContinuousClock.Instant) {
        guard .now >= deadline else { return }

        deadline = .now + Self.progressInterval
        name.printProgress(search.state { $0.progress })
    }

    /// Returns the search's next run, and reserves the capacity for it. Returns nil if no run may start now.
    private func reserveRun(after queue: RunQueue, onChange: @escaping @Sendable () -> Void) -> SeedRun? {
        let isAlone = queue.active.isEmpty
        // After a failed run, higher seeds would most likely be discarded.
        let mayOverlap = isParallel && queue.hasSimulated && !queue.hasFailure
        guard isAlone || mayOverlap else { return nil }

        let capacity = Self.capacity.get()
        let bytes = Memory.minimumBytes(for: configuration.simulation)
        guard capacity.reserve(bytes: bytes, evenIfFull: isAlone) else { return nil }

        guard let next = search.nextRun(includingReruns: isAlone) else {
            capacity.releaseCore()
            capacity.releaseCluster()
            return nil
        }
        let hasPorts = !queue.hasSimulated
        return SeedRun(next, of: search, named: name, hasPorts: hasPorts, capacity: capacity, onChange: onChange)
    }

    private func perform(_ test: Test, _ run: SeedRun, after previous: SeedRun?) async {
        var options = options.recording(name)
        options.seed = run.run.settings.schedule.seed
        let context = TestContext(name: name, startsIsolated: !run.hasPorts, seedRun: run)

        var configuration = configuration
        configuration.simulation.recording = options.recordingFile ?? configuration.simulation.recording

        do {
            let consul = try await FakeConsul.start(options, configuration, context)
            try await withCleanup({ await stop(consul) }) {
                try await previous?.setUp.wait()
                try await test(consul)
            }
            run.end(.success(!consul.hasTestFailed))
        } catch {
            run.end(.failure(error))
        }
    }

    private func stop(_ consul: FakeConsul) async {
        await consul.stop()
        if await !consul.awaitTurn() {
            consul.removeRecording()
        }
    }

    private func conclude(allowsInconclusive: Bool) throws(FakeConsulError) -> String? {
        let state = search.snapshot
        // The test has not called `simulate` again, which would have thrown the whole report.
        if let headline = state.headline {
            throw FakeConsulError(.simulationFailed, headline)
        }
        guard state.tally.summary.runs > 0 else {
            return search.notes.isEmpty ? nil : search.addingNotes(to: name.function + ":")
        }

        switch state.tally.verdict {
        case .failed(let reason):
            throw FakeConsulError(.simulationFailed, reason)
        case .inconclusive(let reason) where !allowsInconclusive:
            throw .inconclusive("The test", reason)
        default:
            return search.addingNotes(to: "\(name.function): \(state.summary)")
        }
    }
}

/// The runs of a test, whose results count in the order in which the runs have started.
private struct RunQueue {
    /// The runs whose results have not been collected yet.
    private(set) var active: [SeedRun] = []
    /// True if all collected runs accept an inconclusive result.
    private(set) var allowsInconclusive = true
    private var first: SeedRun?

    /// True if the test has called `simulate` with its first seed.
    var hasSimulated: Bool { first?.hasSimulated == true }
    var hasFailure: Bool { active.contains { $0.outcome?.run.hasOwnFailure == true } }

    mutating func append(_ run: SeedRun) {
        first = first ?? run
        active.append(run)
    }

    /// Removes the passed runs at the front. If the next run has failed, throws its error or returns false.
    mutating func collectResults() throws -> Bool {
        while let run = active.first, let result = run.result {
            guard try result.get() else { return false }

            run.search.state { $0.skip(run.run) }
            allowsInconclusive = allowsInconclusive && run.outcome?.allowsInconclusive != false
            active.removeFirst()
        }
        return true
    }
}

extension TestName {
    func printProgress(_ text: String) {
        try? Files.write(STDERR_FILENO, Array("\(function): \(text)\n".utf8), "standard error")
    }
}

extension FakeConsulError {
    static func inconclusive(_ subject: String, _ reason: String, report: SimulationReport? = nil) -> Self {
        let message = "\(subject) is inconclusive: \(reason). To accept that, pass allowsInconclusive: true."
        return Self(.inconclusive, message, report: report)
    }
}
