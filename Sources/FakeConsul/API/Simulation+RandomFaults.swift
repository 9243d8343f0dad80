// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// Injects faults that the seed picks for some time, and then undoes them.
    ///
    /// A fault starts about every 20 seconds and lasts from 1 to 90 seconds, so faults overlap. It can hit any agent,
    /// the leader, or all servers. A fault that isn't possible because of another one is left out. Scenarios and the
    /// command line pick the same faults for the same seed and agents.
    ///
    /// ```swift
    /// try await sim.randomFaults(for: .seconds(600))
    /// try await sim.randomFaults(RandomFault.defaults + [.fault(.fail(.indexGoesBack))], for: .seconds(600))
    /// ```
    ///
    /// - Parameters:
    ///   - kinds: the kinds of faults to pick from. List a kind twice to pick it twice as often.
    ///   - duration: how long to inject faults, in virtual time. At most 24 hours.
    /// - Throws: ``FakeConsulError`` if a fault does not apply to this cluster or the duration is out of range, or
    ///   `CancellationError`.
    public func randomFaults(_ kinds: [RandomFault] = RandomFault.defaults, for duration: Duration) async throws {
        try run.checkCurrentTask(waitingFor: "random faults", at: nil)
        try FaultSchedule.checkDuration(duration, field: "duration")

        let injection = Injection(.randomFaults(kinds), lifetime: duration)
        let count = run.countSchedule()
        let schedule = try await consul.run { try $0.world.drawSchedule(of: injection, after: count) }
        let start = clock.now
        var injected: [FaultID] = []
        var rejection: FakeConsulError?

        let gap = run.evidence.openGap("randomFaults injected no fault: await it in the body, with kinds that apply")
        if run.settings.faults != nil {
            run.evidence.closeGap(gap)
        }

        // The faults are injected one by one, so that a rerun can leave some of them out.
        try await withCleanup({ await undo(injected) }) {
            for entry in schedule.entries {
                try await clock.sleep(until: start + entry.at)
                guard let number = run.admitFault() else { continue }

                do throws(FakeConsulError) {
                    let fault = try await consul.perform(.inject(entry.injection))[0]
                    injected.append(fault.id)
                    run.recordFault(number, fault)
                    run.evidence.closeGap(gap)
                } catch {
                    rejection = kinds.contains(.fault(entry.injection.fault)) ? error : rejection
                }
            }

            // The test must not pass because the fault that it names was never possible.
            if injected.isEmpty, let rejection {
                throw rejection
            }
            try await clock.sleep(until: start + duration)
        }
    }

    private func undo(_ faults: [FaultID]) async {
        // After a failure, the cluster keeps the state that the test may want to inspect.
        guard run.isRunning else { return }

        for id in faults.reversed() {
            _ = try? await consul.perform(.undo(id))
        }
    }
}

extension FakeConsul {
    fileprivate func perform(_ operation: ControlOperation) throws(FakeConsulError) -> [FaultState] {
        try runningHost().perform(operation).faults
    }
}
