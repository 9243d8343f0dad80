// SPDX-License-Identifier: MIT

import FakeConsul

/// Searching for a failing seed.
extension Scenario {
    /// Runs the scenario with many seeds, on all cores, until one fails.
    ///
    /// - Parameter progress: called after each run with the number of completed runs, by one thread at a time.
    /// - Returns: the run with the lowest seed that fails, or else the last one.
    public func run(
        seeds: some Sequence<UInt64>,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws(FakeConsulError) -> ScenarioRun {
        var last: Result<ScenarioRun, FakeConsulError>?
        Parallel.run(seeds, bytesEach: minimumMemory, progress: progress) { seed throws(FakeConsulError) in
            try run(seed: seed)
        } consume: { result in
            last = result
            return (try? result.get().passed) ?? false
        }

        guard let last else { return try run(seed: 1) }
        return try last.get()
    }
}
