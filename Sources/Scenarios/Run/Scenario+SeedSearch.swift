// SPDX-License-Identifier: MIT

import FakeConsul

/// Searching for a failing seed.
extension Scenario {
    /// Runs the scenario with many seeds, on all cores, until one fails.
    ///
    /// - Parameter progress: called after each run with the number of completed runs, by one thread at a time.
    /// - Returns: the run with the lowest seed that fails, or else the last one that passes. Not every seed has to
    ///   exercise every expectation, but if most seeds are inconclusive, or one lacks data, the result is
    ///   such a run.
    public func run(
        seeds: some Sequence<UInt64>,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws(FakeConsulError) -> ScenarioRun {
        var failure: Result<ScenarioRun, FakeConsulError>?
        var search = ScenarioSearch()
        Parallel.run(seeds, bytesEach: minimumMemory, progress: progress) { seed throws(FakeConsulError) in
            try run(seed: seed)
        } consume: { result in
            guard case .success(let run) = result, run.failures.isEmpty else {
                failure = result
                return false
            }

            search.record(run)
            return true
        }

        if let failure {
            return try failure.get()
        }
        guard let result = search.result else { return try run(seed: 1) }
        return result
    }
}

/// Picks the run to report if no seed has failed.
package struct ScenarioSearch {
    private var search = SeedSearch()
    private var lastPass: ScenarioRun?
    private var undecided: ScenarioRun?

    package init() {}

    package mutating func record(_ run: ScenarioRun) {
        search.record(run.verdict, lacksData: run.lacksData)
        if run.passed {
            lastPass = run
        } else if undecided == nil || run.lacksData {
            undecided = run
        }
    }

    /// Nil before the first run.
    package var result: ScenarioRun? {
        guard let undecided else { return lastPass }

        let verdict = search.verdict
        var found = verdict.isPass ? lastPass ?? undecided : undecided
        found.searchVerdict = verdict
        return found
    }
}
