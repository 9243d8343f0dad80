// SPDX-License-Identifier: MIT

/// Runs a test once for each seed, until it fails. The trait and XCTest both use it.
///
/// Seeds overlap only in `simulate`. A seed's test starts when that of the previous seed has called `simulate` or has
/// ended. After its first run, `simulate` waits for the seed's *turn*, which comes when all lower seeds have passed.
/// So only the lowest seed that fails is shrunk and reported, and a test that doesn't simulate runs serially.
package struct SeedRunner: Sendable {
    package typealias Test = @Sendable (FakeConsul) async throws -> Void

    /// Tests replace this, so that they depend neither on the machine nor on each other.
    package static let capacity = TaskLocal(wrappedValue: SeedCapacity(cores: Threads.processors))

    private let options: FakeConsul.Options
    private let name: String
    private let seeds: ClosedRange<UInt64>
    private let hasAllSeeds: Bool
    private let isParallel: Bool
    private let configuration: AgentConfiguration

    /// - Parameters:
    ///   - seeds: not `UInt64`, because Swift 6.3 can't infer that type for a literal range inside `@Test(…)`.
    ///   - name: the test's name, as in `#function`.
    package init(
        _ options: FakeConsul.Options,
        seeds: ClosedRange<Int>,
        isParallel: Bool,
        name: String
    ) throws(FakeConsulError) {
        guard options.seed == nil else { throw FakeConsulError("set either seed or seeds, not both") }
        guard seeds.lowerBound >= 0 else { throw FakeConsulError("must not be negative", field: "seeds") }

        let all = UInt64(seeds.lowerBound)...UInt64(seeds.upperBound)
        self.seeds = try RepeatVariables().seed().map { $0...$0 } ?? all
        self.options = options
        self.name = name
        hasAllSeeds = self.seeds == all

        let first = options.recording(test: name)
        configuration = try FakeConsul.configuration(for: first)
        // Only one simulation at a time can record to a file.
        let sharesFile = !configuration.simulation.recording.isEmpty && first.recordingFile == options.recordingFile
        self.isParallel = isParallel && !sharesFile
    }

    /// Runs the seeds. One has failed if `test` throws, or marks its simulation as failed.
    ///
    /// - Returns: the line to print, if all seeds have passed, and any has called `simulate`.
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
        let capacity = Self.capacity.get()
        let bytes = Memory.minimumBytes(for: configuration.simulation)
        var next = Optional(seeds.lowerBound)
        var first: SeedRun?
        var active: [SeedRun] = []
        var search = SeedSearch(hasAllSeeds: hasAllSeeds)
        var allowsInconclusive = true
        defer {
            for run in active {
                run.discard()
            }
        }

        onChange.yield()
        for await _ in changes where !Task.isCancelled {
            while let run = active.first, let result = run.result {
                guard try result.get() else { return nil }

                if let outcome = run.outcome {
                    search.record(outcome.run)
                    allowsInconclusive = allowsInconclusive && outcome.allowsInconclusive
                }
                active.removeFirst()
            }

            let simulates = first?.hasSimulated == true
            // After a failed run, higher seeds would most likely be discarded.
            let mayOverlap = isParallel && simulates && !active.contains { $0.outcome?.run.failure != nil }
            while let seed = next, active.isEmpty || mayOverlap,
                capacity.reserve(bytes: bytes, evenIfFull: active.isEmpty)
            {
                let run = SeedRun(seed, hasPorts: !simulates, capacity: capacity) { onChange.yield() }
                group.addTask { [previous = active.last] in await perform(test, run, after: previous) }
                first = first ?? run
                active.append(run)
                next = seed < seeds.upperBound ? seed + 1 : nil
            }

            guard let lowest = active.first else {
                return try conclude(search, allowsInconclusive: allowsInconclusive)
            }
            lowest.giveTurn()
        }
        throw CancellationError()
    }

    private func perform(_ test: Test, _ run: SeedRun, after previous: SeedRun?) async {
        var options = options.recording(test: name)
        options.seed = run.seed
        options.seedRun = run
        options.startsIsolated = !run.hasPorts

        var configuration = configuration
        configuration.simulation.recording = options.recordingFile ?? configuration.simulation.recording

        do {
            let consul = try await FakeConsul.start(options, configuration)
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

    private func conclude(_ search: SeedSearch, allowsInconclusive: Bool) throws(FakeConsulError) -> String? {
        guard search.summary.runs > 0 else { return nil }

        switch search.verdict {
        case .failed(let reason):
            throw FakeConsulError(.simulationFailed, reason)
        case .inconclusive(let reason) where !allowsInconclusive:
            throw .inconclusive("The test", reason)
        default:
            return "\(name): \(search.text)"
        }
    }
}

extension FakeConsulError {
    static func inconclusive(_ subject: String, _ reason: String, report: SimulationReport? = nil) -> Self {
        let message = "\(subject) is inconclusive: \(reason). To accept that, pass allowsInconclusive: true."
        return Self(.inconclusive, message, report: report)
    }
}
