// SPDX-License-Identifier: MIT

import FakeConsul

/// Searching for a failing run.
extension Scenario {
    /// Runs the scenario once for each seed, on all cores, until it fails.
    ///
    /// If it has random faults, the first run leaves them out, and later runs aim them at what its clients did. See
    /// `docs/reference/search.md`, also for the environment variables that change the search.
    ///
    /// - Parameters:
    ///   - seeds: at least one seed. Only the first million count.
    ///   - progress: called after each run with the number of completed runs, by one thread at a time.
    /// - Returns: the first failing run, with its random faults shrunk, or else the last passing run, with the
    ///   worst value of each expectation. Not every run has to exercise every expectation, but if most are
    ///   inconclusive, or one lacks data, the result is such a run.
    public func run(
        seeds: some Sequence<UInt64>,
        progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) throws(FakeConsulError) -> ScenarioRun {
        try ScenarioSearch(self, SeedSearch.Options(seeds: seeds)).runOnAllCores(progress: progress)
    }
}

/// Performs the runs of a `SeedSearch` for a scenario, and keeps those that its result may show.
package final class ScenarioSearch: Sendable {
    private struct Runs {
        var count = 0
        var lastPass: (id: Int, run: ScenarioRun)?
        var undecided: (id: Int, run: ScenarioRun)?
        var failed: [Int: ScenarioRun] = [:]
        /// For each expectation, the passing run in which it came closest to failing.
        var worst: [Int: (id: Int, check: Judgement)] = [:]
        var error: FakeConsulError?
    }

    package let engine: SharedSearch
    private let scenario: Scenario
    private let runs = Locked(Runs())

    package init(_ scenario: Scenario, _ options: SeedSearch.Options, command: [String] = []) throws(FakeConsulError) {
        self.scenario = scenario

        // A scenario has its own setting for a single seed, which then isn't a search.
        let searchVariables = options.seeds.count > 1 ? [] : ["FAKE_CONSUL_SEEDS", "FAKE_CONSUL_TIME"]
        let variables = SearchVariables.current.get().ignoring(["FAKE_CONSUL_SEED"] + searchVariables)
        let isRemembered = !scenario.source.name.isEmpty && options.seeds.count > 1
        let key = ([scenario.source.name, "\(options.seeds.prefix(2))"] + scenario.source.flags + command).joined(
            separator: " "
        )
        engine = try SharedSearch(options, rememberedAs: isRemembered ? key : nil, variables)
    }

    package func runOnAllCores(
        with runner: ScenarioRunner = ScenarioRunner(),
        progress: @escaping @Sendable (Int) -> Void
    ) throws(FakeConsulError) -> ScenarioRun {
        _ = Threads.map(Array(0..<Threads.processors), bytesEach: scenario.minimumMemory) { [self] _ in
            do throws(FakeConsulError) {
                try perform { settings throws(FakeConsulError) in
                    let run = try runner.run(scenario, settings)
                    runs { runs in
                        runs.count += settings.isRerun ? 0 : 1
                        progress(runs.count)
                    }
                    return run
                }
            } catch {
                runs { $0.error = $0.error ?? error }
            }
        }
        return try result()
    }

    /// Performs runs until the search has ended. Several threads can call this at once.
    package func perform<Failure>(_ body: (RunSettings) throws(Failure) -> ScenarioRun) throws(Failure) {
        try engine.work { next throws(Failure) in
            let run = try body(next.settings)
            keep(run, as: next)
            return run.outcome
        }
    }

    private func keep(_ run: ScenarioRun, as assigned: SeedSearch.Run) {
        let id = assigned.id
        runs { runs in
            if assigned.settings.isRerun {
                if assigned.settings.recordsTimeline, run.firstFailure == runs.failed[id]?.firstFailure {
                    runs.failed[id] = run
                }
            } else if !run.failures.isEmpty {
                runs.failed[id] = run
            } else if run.passed {
                runs.lastPass = id > runs.lastPass?.id ?? -1 ? (id, run) : runs.lastPass
                for (index, check) in run.checks.enumerated()
                where runs.worst[index].map({ (check.severity, id) > ($0.check.severity, $0.id) }) ?? true {
                    runs.worst[index] = (id, check)
                }
            } else if runs.undecided.map({ (run.lacksData ? 1 : 0, id) > ($0.run.lacksData ? 1 : 0, $0.id) }) ?? true {
                runs.undecided = (id, run)
            }
        }
    }

    /// Returns the run to report, once the search has ended.
    package func result() throws(FakeConsulError) -> ScenarioRun {
        let (runs, state) = (runs { $0 }, engine.snapshot)
        if let error = runs.error {
            throw error
        }

        engine.rememberResult()
        let verdict = state.conclusion?.verdict
        let shown = verdict?.isPass == true ? runs.lastPass : runs.undecided ?? runs.lastPass
        guard var run = runs.failed[state.currentID] ?? shown?.run else { throw FakeConsulError("no run has ended") }
        run.notes = engine.notes
        guard let verdict, state.passedCount > 1 else { return run }

        if run.passed {
            run.checks = run.checks.indices.map { runs.worst[$0]?.check ?? run.checks[$0] }
        }
        if let coverage = state.coverage, verdict.isPass {
            let evidence = Verdict.Evidence(state.passedCount, "run", detail: coverage)
            run.searchVerdict = evidence.map { .passed($0) }
        } else if runs.undecided != nil {
            run.searchVerdict = verdict
        }
        return run
    }
}

extension ScenarioRun {
    fileprivate var outcome: SimulationOutcome {
        SimulationOutcome(
            ofScenarioWith: verdict,
            lacksData: lacksData,
            failure: failures.first.map { (identity: firstFailure, message: $0) },
            after: violations.first?.at ?? duration,
            faults: record.faults,
            exposure: record.exposure,
            // No two runs of a process have the same trace, and ten reruns to confirm that would take too long.
            traceHash: code == nil ? traceHash : nil
        )
    }
}
