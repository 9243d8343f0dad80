// SPDX-License-Identifier: MIT

/// The fault `random_faults`, which plays a schedule and owns the faults in it.
extension World {
    /// The maximum number of schedules that play at the same time. Each one holds up to thousands of faults.
    private static let maxSchedules = 16

    /// Draws the schedule of a `random_faults` injection for this cluster, and changes nothing.
    ///
    /// - Parameter count: the number of schedules before this one, which determines its default seed.
    /// - Throws: `FakeConsulError` if the injection is invalid, or this cluster can never have one of its kinds.
    func drawSchedule(of injection: Injection, after count: Int) throws(FakeConsulError) -> FaultSchedule {
        try injection.validate()
        try StepValidator(self).check(injection.fault)
        guard let schedule = cluster.drawSchedule(of: injection, after: count) else {
            throw FakeConsulError("must be random_faults", field: "kind")
        }
        return schedule
    }

    func startSchedule(_ kinds: [RandomFault], as fault: ActiveFault) throws(FakeConsulError) -> FaultState {
        guard cluster.faults.active.count(where: { $0.nextEntry != nil }) < Self.maxSchedules else {
            throw FakeConsulError("too many schedules of random faults (limit \(Self.maxSchedules)): undo some first")
        }

        let schedule = try drawSchedule(of: fault.injection, after: cluster.faults.scheduleCount)
        cluster.faults.scheduleCount += 1

        // The list shows the seed, so that the user can repeat the schedule.
        let seeded = Injection(.randomFaults(kinds, seed: schedule.seed), lifetime: fault.injection.lifetime)
        let state = cluster.register(ActiveFault(id: fault.id, injection: seeded, since: fault.since))
        play(schedule, from: 0, as: fault.id)
        return state
    }

    private func play(_ schedule: FaultSchedule, from index: Int, as id: FaultID) {
        guard index < schedule.entries.count, let since = cluster.faults[id]?.since else { return }

        let entry = schedule.entries[index]
        let timer = cluster.schedule(after: since + entry.at - cluster.now, owner: self) { world in
            _ = try? world.start(entry.injection, as: id.child(index + 1))
            world.play(schedule, from: index + 1, as: id)
        }
        cluster.faults[id]?.nextEntry = timer
    }
}

extension Cluster {
    fileprivate func drawSchedule(of injection: Injection, after count: Int) -> FaultSchedule? {
        guard case .randomFaults(let kinds, let seed) = injection.fault, let duration = injection.lifetime else {
            return nil
        }

        let ownSeed = seed ?? FaultSchedule.defaultSeed(random.seed, after: count)
        return FaultSchedule(seed: ownSeed, agents: directory.members, kinds: kinds, duration: duration)
    }
}

extension Testbed {
    /// Draws the schedule of an injection that has been validated. Returns nil unless its kind is `random_faults`.
    ///
    /// - Parameter count: the number of schedules before this one, which determines its default seed.
    package func drawSchedule(of injection: Injection, after count: Int) -> FaultSchedule? {
        cluster.drawSchedule(of: injection, after: count)
    }
}
