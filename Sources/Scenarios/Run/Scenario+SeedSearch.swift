// SPDX-License-Identifier: MIT

import FakeConsul

/// Searching for a failing seed.
extension Scenario {
    /// Runs the scenario with many seeds, on all cores, until one fails.
    ///
    /// - Parameter progress: called after each run with the number of completed runs, by one thread at a time.
    /// - Returns: the run with the lowest seed that fails, or else the last one that passes. Not every seed has to
    ///   exercise every expectation, so the result is inconclusive only if all seeds are.
    public func run(
        seeds: some Sequence<UInt64>,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws(FakeConsulError) -> ScenarioRun {
        var last: Result<ScenarioRun, FakeConsulError>?
        var inconclusiveCount = 0
        Parallel.run(seeds, bytesEach: minimumMemory, progress: progress) { seed throws(FakeConsulError) in
            try run(seed: seed)
        } consume: { result in
            guard case .success(let run) = result, run.failures.isEmpty else {
                last = result
                return false
            }

            inconclusiveCount += run.passed ? 0 : 1
            if run.passed || last == nil {
                last = result
            }
            return true
        }

        guard let last else { return try run(seed: 1) }
        var found = try last.get()
        found.inconclusiveSeeds = inconclusiveCount
        return found
    }
}
