// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// Injects faults that the seed picks for some time, and then undoes them.
    ///
    /// Each seed picks some of the kinds, and its own rates and durations. Faults overlap, and one that isn't possible
    /// because of another one is left out. ``RandomFault/defaults`` says what your code can rely on. Declare processes
    /// and start service instances first, so that they get faults too.
    ///
    /// ```swift
    /// try await sim.randomFaults(for: .seconds(600))
    /// try await sim.randomFaults(without: [.sessionLoss], for: .seconds(600))
    /// try await sim.randomFaults(RandomFault.defaults + RandomFault.dataLoss, for: .seconds(600))
    /// ```
    ///
    /// - Parameters:
    ///   - kinds: the kinds of faults to pick from. List a kind twice to pick it twice as often.
    ///   - excluded: the kinds to leave out, for example to search on after a finding that you accept.
    ///   - duration: how long to inject faults, in virtual time. At most 24 hours.
    /// - Throws: ``FakeConsulError`` if a fault does not apply to this cluster or the duration is out of range, or
    ///   `CancellationError`.
    public func randomFaults(
        _ kinds: [RandomFault] = RandomFault.defaults,
        without excluded: [RandomFault] = [],
        for duration: Duration
    ) async throws {
        try run.checkCurrentTask(waitingFor: "random faults", at: nil)
        try FaultSchedule.checkDuration(duration, field: "duration")
        let kinds = try RandomFault.select(kinds, without: excluded)

        let goal = run.evidence.declareSchedule()
        let end = clock.now + duration
        let playback = try await consul.play(Injection(.randomFaults(kinds), lifetime: duration), in: run, goal: goal)
        try await withCleanup({ await undo(playback.id) }) { try await clock.sleep(until: end) }

        // The test must not pass because its faults were never possible.
        if let rejection = playback.rejection {
            throw rejection
        }
    }

    private func undo(_ schedule: FaultID) async {
        // After a failure, the cluster keeps the state that the test may want to inspect.
        if run.isRunning {
            try? await consul.undoSchedule(schedule)
        }
    }
}

extension FakeConsul {
    fileprivate func play(
        _ injection: Injection,
        in run: SimulationRun,
        goal: RunSummary.Goal
    ) throws -> SchedulePlayback {
        let host = try runningHost()
        defer { host.run() }

        return try run.log.play(injection, goal: goal)
    }

    fileprivate func undoSchedule(_ id: FaultID) throws(FakeConsulError) {
        try runningHost().perform(.undo(id))
    }
}
