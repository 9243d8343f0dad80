// SPDX-License-Identifier: MIT

import FakeConsul

extension Scenario {
    /// Runs the scenario in virtual time.
    ///
    /// - Parameters:
    ///   - seed: the seed for all randomness; nil for the scenario's own. The same seed gives the same run.
    ///   - file: a file to record the run to, for `fake-consul replay`.
    /// - Throws: `FakeConsulError` if the scenario is invalid, or refers to agents that the cluster does not have.
    public func run(seed: UInt64? = nil, recording file: String? = nil) throws(FakeConsulError) -> ScenarioRun {
        try run(RunSettings(seed: seed ?? self.seed ?? 1), recording: file)
    }

    package func run(
        _ settings: RunSettings,
        recording file: String? = nil,
        isCancelled: () -> Bool = { false }
    ) throws(FakeConsulError) -> ScenarioRun {
        var run = try runOnce(settings, recording: file, isCancelled: isCancelled)
        ControlRuns().subtractPages(from: &run) { control throws(FakeConsulError) in
            try control.runOnce(settings, isCancelled: isCancelled)
        }
        return ScenarioRun(run)
    }

    /// Runs the scenario without its control runs.
    func runOnce(
        _ settings: RunSettings,
        recording file: String? = nil,
        isCancelled: () -> Bool
    ) throws(FakeConsulError) -> FinishedRun {
        let target = try file.map { (file) throws(FakeConsulError) in try RecordingTarget(path: file) }
        let isObserved = target != nil || alertRules != nil
        let testbed = try makeTestbed(seed: settings.schedule.seed, recording: target, isObserved: isObserved)
        return try run(on: testbed, settings, isCancelled: isCancelled)
    }

    /// - Parameter onStepFailure: receives the steps that can't be executed; nil to abort the run at the first one.
    func run(
        on testbed: EmbeddedTestbed,
        _ settings: RunSettings? = nil,
        onStepFailure: ((_ step: Int, _ errorMessage: String) -> Void)? = nil,
        isCancelled: () -> Bool = { false }
    ) throws(FakeConsulError) -> FinishedRun {
        testbed.journal.assumeNoSockets()
        var (run, isOver): (FinishedRun?, Bool) = (nil, false)
        let running = try start(on: testbed, settings) {
            run = $0
            isOver = true
        }

        running.steps.onFailure = onStepFailure
        var eventCount = 0
        _ = testbed.advance(within: Self.durationRange.upperBound * 2) {
            eventCount += 1
            if eventCount % 1_000 == 1, isCancelled() {
                running.abort(because: ScenarioRunner.interruption)
            }
            return isOver
        }
        testbed.endRecording()
        testbed.cancelTimers()
        guard let run else { throw FakeConsulError("the scenario did not finish") }

        withExtendedLifetime(running) {}
        return run
    }

    /// Starts a run on a testbed.
    ///
    /// - Parameters:
    ///   - settings: nil for the random faults of the seed.
    ///   - finish: called once with the result.
    func start(
        on testbed: Testbed,
        _ settings: RunSettings? = nil,
        hasOtherClients: Bool = false,
        timing: RunningScenario.Timing = RunningScenario.Timing(),
        finish: @escaping (FinishedRun) -> Void
    ) throws(FakeConsulError) -> RunningScenario {
        try rejectPartsOfTheCommand()
        return RunningScenario(
            try resolve(on: testbed, isAlone: !hasOtherClients),
            on: testbed,
            timing: timing,
            faultLog: try makeFaultLog(on: testbed, settings ?? RunSettings(seed: testbed.seed)),
            finish: finish
        )
    }

    /// Starts a run that can start processes.
    func start(
        _ settings: RunSettings,
        with context: ProgramSet.Context,
        timing: RunningScenario.Timing = RunningScenario.Timing(),
        finish: @escaping (FinishedRun) -> Void
    ) throws(FakeConsulError) -> RunningScenario {
        let testbed = context.host.testbed
        return RunningScenario(
            try resolve(on: testbed, isAlone: programs.isEmpty),
            on: testbed,
            programs: context,
            timing: timing,
            faultLog: try makeFaultLog(on: testbed, settings),
            finish: finish
        )
    }

    /// Starts a run in real time, for a scenario with a command.
    ///
    /// - Parameters:
    ///   - notify: prints what the run is waiting for.
    ///   - done: called after `finish`, when the other programs have exited.
    package func start(
        _ settings: RunSettings?,
        on host: any ProgramHost,
        notify: @escaping (String) -> Void,
        finish: @escaping (ScenarioRun) -> Void,
        done: @escaping () -> Void
    ) throws -> RunningScenario {
        let context = ProgramSet.Context(host: host, done: done, notify: notify)
        return try start(settings ?? RunSettings(seed: host.testbed.seed), with: context) {
            finish(ScenarioRun(withoutControlRuns: $0))
        }
    }

    private func makeFaultLog(on testbed: Testbed, _ settings: RunSettings) throws(FakeConsulError) -> FaultLog {
        guard settings.schedule.changes?.isEmpty != false else {
            throw FakeConsulError(
                "only the exam can make a schedule's changes. To get a scenario with them, run the exam with -save",
                field: "FAKE_CONSUL_SCHEDULE"
            )
        }
        return FaultLog(testbed, settings)
    }

    /// Throws if the scenario needs a `ScenarioRunner` of the command.
    func rejectPartsOfTheCommand() throws(FakeConsulError) {
        guard alertRules != nil || !usesAlerts else {
            throw FakeConsulError(
                "conditions on alerts only run with `fake-consul scenario run`"
            )
        }
        guard programs.isEmpty else {
            throw FakeConsulError("a scenario with programs only runs with `fake-consul scenario run`")
        }
    }

    private func resolve(on testbed: Testbed, isAlone: Bool) throws(FakeConsulError) -> ResolvedScenario {
        if let error = testbed.state.startError {
            throw FakeConsulError(error)
        }

        // A scenario without a token must still work if the cluster has ACLs.
        var scenario = self
        if token.isEmpty, testbed.state.hasImplicitACLs || alertRules != nil {
            scenario.token = testbed.state.managementToken
        }

        return try withErrorLocations { () throws(FakeConsulError) in
            let resolved = try ResolvedScenario(scenario)
            try resolved.check(on: testbed, isAlone: isAlone)
            return resolved
        }
    }

    /// Validates everything that can be checked without running the scenario.
    package func check(hasCommand: Bool = false) throws(FakeConsulError) {
        let whole = hasCommand ? adding(command: []) : self
        _ = try whole.resolve(on: whole.makeTestbed(seed: 1), isAlone: whole.programs.isEmpty)
    }

    /// Throws if a run in real time could page a real person.
    ///
    /// Call it before the agents start, because their watches call their handlers at once.
    package func checkOutsideCallsInRealTime() throws(FakeConsulError) {
        let testbed = try makeTestbed(seed: 1, isObserved: false)
        defer { testbed.cancelTimers() }
        try withErrorLocations { () throws(FakeConsulError) in
            try ResolvedScenario(self).checkOutsideCallsInRealTime(on: testbed)
        }
    }
}
