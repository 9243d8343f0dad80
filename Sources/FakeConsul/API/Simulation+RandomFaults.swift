// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// Injects faults for some time, and then undoes them.
    ///
    /// With a range of seeds, the search chooses them: none in the first run, and then faults that it aims at what
    /// your code did, and random ones. With a single seed, they are random. ``RandomFault/defaults`` says what your
    /// code can rely on. Declare processes and start service instances first, so that they get faults too.
    ///
    /// If a blocking query is still half-open at the end, the call returns only when that query is overdue.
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

        let end = clock.now + duration
        let playback = try await consul.play(Injection(.randomFaults(kinds), lifetime: duration), in: run)
        try await withCleanup({ await undo(playback.id) }) { try await clock.sleep(until: end) }
        try await awaitHalfOpenQueries()

        // The test must not pass because its faults were never possible.
        if let rejection = playback.rejection {
            throw rejection
        }
    }

    /// Gives the clients of half-open connections the time to notice that.
    package func awaitHalfOpenQueries() async throws {
        let time = run.host.world.timeUntilHalfOpenQueriesAreOverdue
        if time > .zero {
            run.timeLimit += time
            try await clock.sleep(for: time)
        }
    }

    func awaitRecovery() async throws {
        while run.scheduler.isCurrent, run.isRunning, let time = run.log.continueRecovery() {
            run.timeLimit += time
            try await clock.sleep(for: time)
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
        in run: SimulationRun
    ) throws -> SchedulePlayback {
        let host = try runningHost()
        defer { host.run() }

        return try run.log.play(injection)
    }

    fileprivate func undoSchedule(_ id: FaultID) throws(FakeConsulError) {
        try runningHost().perform(.undo(id))
    }
}
