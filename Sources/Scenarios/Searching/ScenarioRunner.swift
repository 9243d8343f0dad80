// SPDX-License-Identifier: MIT

import FakeConsul

/// Performs single runs of scenarios, with or without programs. Searches, comparisons and the shrinker all use it.
package final class ScenarioRunner: Sendable {
    /// The way in which programs run.
    package struct Engine: Sendable {
        let isVirtual: Bool
        let jobs: Int
        let driver: @Sendable (Scenario) -> ProgramDriver

        /// - Parameter jobs: the number of runs that can be performed at a time.
        package init(isVirtual: Bool, jobs: Int, driver: @escaping @Sendable (Scenario) -> ProgramDriver) {
            self.isVirtual = isVirtual
            self.jobs = jobs
            self.driver = driver
        }
    }

    let isCancelled: @Sendable () -> Bool
    private let engine: Engine?
    private let loadAlertRules: @Sendable (Scenario) throws -> Scenario
    private let controls = ControlRuns()
    private let freeJobs: Locked<[Int]>
    private let jobEnded = ConditionVariable()

    package static let interruption: String = RunningScenario.interruption

    /// - Parameters:
    ///   - engine: nil to reject scenarios with programs.
    ///   - loadAlertRules: returns a scenario with its `alertRules`, if it needs any.
    package init(
        _ engine: Engine? = nil,
        isCancelled: @escaping @Sendable () -> Bool = { false },
        loadAlertRules: @escaping @Sendable (Scenario) throws -> Scenario = { $0 }
    ) {
        self.loadAlertRules = loadAlertRules
        self.engine = engine
        self.isCancelled = isCancelled
        freeJobs = Locked(Array(0..<(engine?.jobs ?? 0)))
    }

    /// Returns the number of runs that shrinking may take, if they are expensive.
    package func shrinkBudget(for scenario: Scenario) -> Int? {
        guard scenario.startsProcesses || scenario.usesAlerts else { return nil }
        return engine.map { scenario.startsProcesses && !$0.isVirtual ? 12 : 30 }
    }

    /// Blocks until the run and its control runs have ended. Several threads can call it at once.
    package func run(_ scenario: Scenario, _ settings: RunSettings) throws(FakeConsulError) -> ScenarioRun {
        ScenarioRun(try record(scenario, settings))
    }

    /// Performs a run and its control runs, but doesn't judge it.
    ///
    /// - Parameter healthy: the same run without any step, if it is known.
    func record(
        _ scenario: Scenario,
        _ settings: RunSettings,
        healthy: ControlRun? = nil
    ) throws(FakeConsulError) -> FinishedRun {
        let perform: ControlRuns.Perform = { [self] scenario throws(FakeConsulError) in
            try runOnce(scenario, settings)
        }

        var scenario = try withAlertRules(scenario, settings)
        var run = try perform(scenario)
        // The rules use that knowledge during a run, but only a first run tells the control run's times.
        if let activities = controls.activities(withoutFaultsOf: run, performing: perform) {
            scenario.activitiesWithoutFaults = activities
            run = try perform(scenario)
        }
        controls.subtractPages(from: &run, healthy: healthy, performing: perform)
        return run
    }

    /// Returns a scenario with its alert rules, and with the slopes of the counters that those read.
    package func withAlertRules(_ scenario: Scenario, _ settings: RunSettings) throws(FakeConsulError) -> Scenario {
        var scenario = try Result { try loadAlertRules(scenario) }.mapError(Self.error).get()
        scenario.counterSlopes = controls.counterSlopes(of: scenario, seed: settings.schedule.seed) {
            control throws(FakeConsulError) in try runOnce(control, RunSettings(seed: settings.schedule.seed))
        }
        return scenario
    }

    private func runOnce(_ scenario: Scenario, _ settings: RunSettings) throws(FakeConsulError) -> FinishedRun {
        guard let engine, scenario.startsProcesses else {
            return try scenario.runOnce(settings, isCancelled: isCancelled)
        }

        var job = 0
        freeJobs.wait(on: jobEnded) { free in
            guard let last = free.popLast() else { return false }
            job = last
            return true
        }
        defer {
            freeJobs { [job] in $0.append(job) }
            jobEnded.broadcast()
        }

        // A tracer binds its thread to one CPU.
        let results = Threads.map([job]) { [self] job in
            Result { try run(scenario, settings, on: engine, as: job) }
        }
        return try results[0].mapError(Self.error).get()
    }

    private static func error(_ error: any Error) -> FakeConsulError {
        error as? FakeConsulError ?? FakeConsulError("\(error)")
    }

    private func run(
        _ scenario: Scenario,
        _ settings: RunSettings,
        on engine: Engine,
        as job: Int
    ) throws -> FinishedRun {
        if !engine.isVirtual {
            try scenario.checkOutsideCallsInRealTime()
        }

        let driver = engine.driver(scenario)
        while true {
            var result: Result<FinishedRun, any Error>?
            let remarks = try driver(job, settings.schedule.seed) { [self] host, done in
                let context = ProgramSet.Context(host: host, done: done)
                do {
                    let running = try scenario.start(settings, with: context) { result = .success($0) }
                    return { [self] in running.abort(because: isCancelled() ? Self.interruption : $0 ?? "") }
                } catch {
                    result = .failure(error)
                    done()
                    return { _ in }
                }
            }
            guard !remarks.needsRepetition || isCancelled() else { continue }
            guard var run = try result?.get() else { throw FakeConsulError(remarks.gaps.joined(separator: "; ")) }

            run.remarks += remarks.gaps + remarks.notes.filter { !remarks.closedPorts.contains($0) }
            run.closedPorts = remarks.closedPorts
            return run
        }
    }
}
