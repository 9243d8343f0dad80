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
        let fixtures = cluster.faults.isPartOfRun ? cluster.faults.fixtures : nil
        guard let schedule = cluster.drawSchedule(of: injection, after: count, varying: fixtures) else {
            throw FakeConsulError("must be random_faults", field: "kind")
        }
        guard !schedule.entries.isEmpty else { throw FakeConsulError("none applies to this cluster", field: "kinds") }
        return schedule
    }

    func checkScheduleLimit() throws(FakeConsulError) {
        let schedules = cluster.faults.active.count { $0.fault.isSchedule }
        guard schedules < Self.maxSchedules else {
            throw FakeConsulError("too many schedules of random faults (limit \(Self.maxSchedules)): undo some first")
        }
    }

    /// - Parameter given: nil to draw the schedule.
    func startSchedule(
        _ given: FaultSchedule?,
        of kinds: [RandomFault],
        as fault: ActiveFault
    ) throws(FakeConsulError) -> FaultState {
        try checkScheduleLimit()
        let schedule =
            if let given {
                given
            } else {
                try drawSchedule(of: fault.injection, after: cluster.faults.scheduleCount)
            }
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
            world.startEntry(entry.injection, at: index, of: id)
            world.play(schedule, from: index + 1, as: id)
        }
        cluster.faults[id]?.nextChild = timer
    }

    private func startEntry(_ injection: Injection, at index: Int, of id: FaultID) {
        do throws(FakeConsulError) {
            let state = try start(injection, as: id.child(index + 1))
            if cluster.faults[state.id]?.isArmed != true {
                cluster.faults.scheduledFaultCount += 1
            }
            playbacks[id]?.onEntry(index, state)
        } catch {
            // A variation is rejected if the test has specified that data, so it says nothing about the faults.
            if !injection.fault.isVariation {
                playbacks[id]?.rejections.append(error)
            }
            playbacks[id]?.onEntry(index, nil)
        }
    }

    /// Plays the schedule of a simulation test.
    ///
    /// - Parameters:
    ///   - isDrawn: true for the seed's own schedule, of which some fault must be possible.
    ///   - onEntry: called at the time of each entry, with its index and its fault, or nil if that is impossible.
    func play(
        _ schedule: FaultSchedule,
        of injection: Injection,
        isDrawn: Bool,
        onEntry: @escaping (Int, FaultState?) -> Void
    ) throws(FakeConsulError) -> SchedulePlayback {
        let count = isDrawn ? schedule.entries.count { !$0.injection.fault.isVariation } : nil
        let playback = SchedulePlayback(drawnCount: count, onEntry: onEntry)
        // The first entry can be due at once, so it is too late to follow the schedule when `perform` has returned.
        try perform(.injectSchedule(injection, schedule)) { result in
            playback.id = result.faults[0].id
            playbacks[result.faults[0].id] = playback
        }
        return playback
    }
}

/// A schedule that the world plays for a test. Must only be used on the world's thread.
final class SchedulePlayback: @unchecked Sendable {
    /// The ID of the fault that owns the schedule.
    fileprivate(set) var id = FaultID(0)
    private let drawnCount: Int?
    fileprivate let onEntry: (Int, FaultState?) -> Void
    fileprivate var rejections: [FakeConsulError] = []

    /// The error of the last fault, if all that were drawn were impossible.
    var rejection: FakeConsulError? { rejections.count == drawnCount ? rejections.last : nil }

    fileprivate init(drawnCount: Int?, onEntry: @escaping (Int, FaultState?) -> Void) {
        self.drawnCount = drawnCount
        self.onEntry = onEntry
    }
}

extension Cluster {
    func drawSchedule(of injection: Injection, after count: Int, varying fixtures: Fixtures? = nil) -> FaultSchedule? {
        guard case .randomFaults(let kinds, let seed) = injection.fault, let duration = injection.lifetime else {
            return nil
        }

        let ownSeed = seed ?? FaultSchedule.defaultSeed(random.seed, after: count)
        return FaultSchedule(seed: ownSeed, in: directory, kinds: kinds, duration: duration, varying: fixtures)
    }
}
