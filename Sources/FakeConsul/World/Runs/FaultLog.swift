// SPDX-License-Identifier: MIT

/// The faults of a run, and what the search can learn from it.
package struct RunFaults: Sendable {
    /// A fault that has taken effect.
    struct Injected: Sendable {
        enum Source: Hashable {
            indirect case schedule(ScheduledFault)
            /// The fault with this number in a scenario inside `simulate`.
            case step(Int)
        }

        let source: Source
        /// The same fault, with the target or the request that it has picked.
        let fixed: Source
        let report: SimulationReport.InjectedFault
        var id: FaultID?
    }

    /// A change of the data that has been made.
    struct Change: Sendable {
        let source: ScheduledChange
        /// The time since the start of the run.
        let time: Duration
        let timeInPeriod: Duration
        let summary: String
    }

    /// The schedule that repeats the run. It lists the faults, even if they were drawn.
    package internal(set) var schedule: RunSchedule
    var periods: [FaultPeriod] = []
    var injected: [Injected] = []
    var changes: [Change] = [] {
        didSet { schedule.changes = changes.map(\.source) }
    }
    var stepCount = 0
    var profile: ProgramProfile?
    /// The time that earlier schedules have taken on the same start of a program.
    package var delay = Duration.zero

    package var reports: [SimulationReport.InjectedFault] { injected.map(\.report) }

    /// True if a variation has changed the data for good.
    package var leavesVariation: Bool {
        (schedule.faults ?? []).contains { fault in
            DataVariation.permanent.contains { fault.injection.fault == .untidy($0) }
        }
    }

    /// Adds the faults and the changes to those of the earlier schedules, at the times that they had.
    package func append(to sequence: inout RunSchedule) {
        let timed = changes.map { made in
            var change = made.source
            change.at = made.timeInPeriod + delay
            return change
        }
        sequence.changes = (sequence.changes ?? []) + timed
        sequence.faults? += (schedule.faults ?? []).map { fault in
            var fault = fault
            if fault.injection.fault.takesLifetime {
                fault.injection.lifetime = fault.injection.lifetime ?? periods[fault.period].duration - fault.at
            }
            fault.at += delay
            return fault
        }
    }

    /// Returns the schedule with only these faults.
    func schedule(with sources: [Injected.Source]) -> RunSchedule {
        let faults: [ScheduledFault] = sources.compactMap { if case .schedule(let fault) = $0 { fault } else { nil } }
        let omitted = (0..<stepCount).map { $0 + 1 }.filter { !sources.contains(.step($0)) }
        return RunSchedule(
            seed: schedule.seed,
            faults: periods.isEmpty ? nil : faults,
            changes: schedule.changes,
            omittedSteps: omitted,
            maxRetries: schedule.maxRetries,
            activity: schedule.activity
        )
    }
}

/// Supplies the faults of a run from its settings, and records those that take effect.
package final class FaultLog {
    /// The time from which reports count.
    package var start: Instant

    private let driver: any WorldDriver
    private let settings: RunSettings
    let profiler: ProfileRecorder?
    private var faults: RunFaults
    /// The triggers that wait for their requests.
    private var armed: [FaultID: (source: RunFaults.Injected.Source, prefix: String)] = [:]
    /// The reasons why a supplied schedule doesn't fit the test.
    private var mismatches: [String] = []
    /// True if a supplied fault lasts longer than its period.
    private var isCutShort = false

    private var cluster: Cluster { driver.world.cluster }

    init(on driver: any WorldDriver, _ settings: RunSettings) {
        self.driver = driver
        self.settings = settings
        start = driver.world.cluster.now
        profiler =
            settings.recordsProfile || settings.recordsTimeline
            ? ProfileRecorder() : nil
        faults = RunFaults(schedule: settings.schedule)
        faults.schedule.faults = nil
        faults.schedule.changes?.removeAll()
        observeWorld()
    }

    package convenience init(_ testbed: Testbed, _ settings: RunSettings) {
        self.init(on: testbed.driver, settings)
    }

    private func observeWorld() {
        driver.world.onTrigger = { [weak self] in self?.recordTrigger($0, firedBy: $1, at: $2) }
        if profiler != nil {
            driver.world.recordAccesses()
            cluster.journal.outcomeObservers.append { [weak self] record in
                if let self {
                    profiler?.record(record, in: cluster)
                }
            }
        }
    }

    // MARK: Choosing faults

    /// Starts a period of random faults. Returns the schedule to play, and the source of each entry for `record`.
    ///
    /// - Parameter draw: returns the seed's own schedule.
    package func beginPeriod(
        of injection: Injection,
        variesData: Bool,
        orDraw draw: () throws(FakeConsulError) -> FaultSchedule
    ) throws(FakeConsulError) -> (schedule: FaultSchedule, sources: [ScheduledFault], isDrawn: Bool) {
        guard case .randomFaults(let kinds, let seed) = injection.fault, let duration = injection.lifetime else {
            throw FakeConsulError("must be random_faults", field: "kind")
        }

        let index = faults.periods.count
        let period = FaultPeriod(
            start: cluster.now,
            duration: duration,
            kinds: kinds,
            hasOwnSeed: seed != nil,
            directory: cluster.directory,
            fixtures: variesData ? cluster.faults.fixtures : nil
        )

        let isPlanned = settings.fingerprints.map { index < $0.count && $0[index] == period.fingerprint } ?? true
        let listed = isPlanned ? settings.schedule.faults?.filter { $0.period == index } : nil
        // Drawing also checks the kinds, which a run without faults must not skip.
        let drawn = listed == nil || listed == [] ? try draw().entries : []
        let all = listed ?? drawn.map { ScheduledFault($0, in: index) }
        if settings.isSupplied {
            check(all, within: duration)
        }

        let sources = all.filter { $0.at < duration }.sorted { $0.at < $1.at }
        let entries = sources.map { source in
            var injection = source.injection
            if injection.fault.takesLifetime, !injection.fault.isVariation {
                injection.lifetime = injection.lifetime ?? duration
            }
            return FaultSchedule.Entry(at: source.at, injection).ending(by: duration)
        }

        faults.periods.append(period)
        faults.schedule.faults = (faults.schedule.faults ?? []) + sources
        let ownSeed = seed ?? FaultSchedule.defaultSeed(settings.schedule.seed, after: index)
        return (FaultSchedule(seed: ownSeed, entries: entries), sources, listed == nil)
    }

    private func check(_ supplied: [ScheduledFault], within duration: Duration) {
        isCutShort = isCutShort || supplied.contains { $0.at + ($0.length ?? .zero) > duration }
        if let late = supplied.first(where: { $0.at >= duration }) {
            mismatches.append("its fault at \(GoDuration.format(late.at)) comes after the end of the random faults")
        }
    }

    /// Numbers the next fault of a scenario's steps. Returns nil if this run leaves it out.
    package func admitStep() -> Int? {
        faults.stepCount += 1
        return settings.schedule.omittedSteps.contains(faults.stepCount) ? nil : faults.stepCount
    }

    // MARK: Recording

    /// Records that a fault of a schedule has started. A trigger only counts when it fires.
    package func record(_ fault: ScheduledFault, _ state: FaultState, prefix: String = "") {
        record(.schedule(fault), state, prefix: prefix)
    }

    package func recordStep(_ number: Int, _ state: FaultState, prefix: String) {
        record(.step(number), state, prefix: prefix)
    }

    /// Records that a change of the data has been made.
    package func record(_ change: ScheduledChange, summary: String) {
        let timeInPeriod = cluster.now - (faults.periods.first?.start ?? start)
        faults.changes.append(
            .init(source: change, time: cluster.now - start, timeInPeriod: timeInPeriod, summary: summary)
        )
    }

    /// Records a gap if a supplied fault names an unknown target. Call it at the time of the fault.
    package func checkTarget(of fault: ScheduledFault) {
        guard settings.isSupplied else { return }

        do throws(FakeConsulError) {
            try StepValidator(driver.world).check(fault.injection.fault)
        } catch {
            mismatches.append(error.reason)
        }
    }

    private func record(_ source: RunFaults.Injected.Source, _ state: FaultState, prefix: String) {
        guard cluster.faults[state.id]?.isArmed != true else {
            armed[state.id] = (source, prefix)
            return
        }

        var fixed = source
        if case .schedule(var fault) = source, let agent = state.agents.first {
            switch state.fault {
            case .lag(.follower, let lag): fault.injection.fault = .lag(.named(agent), by: lag)
            case .fail(.agentReplaced, nil): fault.injection.fault = .fail(.agentReplaced, agent: agent)
            default: break
            }
            fixed = .schedule(fault)
        }
        add(source, fixed: fixed, state.fault, state, prefix: prefix)
    }

    private func recordTrigger(_ state: FaultState, firedBy request: Request, at agent: Int) {
        guard let (source, prefix) = armed.removeValue(forKey: state.id),
            case .trigger(let action, let moment, _, let lasting, let ownRequest, _) = state.fault
        else {
            return
        }

        let text = RequestClass(method: request.method, rawPath: request.rawPath, query: request.query).text
        let exact = Fault.trigger(action, on: moment, lasting: lasting, matching: text, agent: cluster.name(of: agent))
        var fixed = source
        if case .schedule(var fault) = source {
            if ownRequest == nil {
                let arrival = cluster.now - faults.periods[fault.period].start - .milliseconds(1)
                fault.at = max(fault.at, max(.zero, arrival).roundedDown(to: .milliseconds(100)))
            }
            fault.injection = Injection(exact)
            fixed = .schedule(fault)
        }
        add(source, fixed: fixed, exact, state, prefix: prefix)
    }

    private func add(
        _ source: RunFaults.Injected.Source,
        fixed: RunFaults.Injected.Source,
        _ fault: Fault,
        _ state: FaultState,
        prefix: String
    ) {
        var fixed = fixed
        if case .schedule(let scheduled) = fixed, let length = scheduled.length {
            fixed = .schedule(scheduled.lasting(min(length, faults.periods[scheduled.period].duration - scheduled.at)))
        }

        let profile = settings.recordsTimeline ? profiler?.profile : nil
        let description = FaultDescription(fault, state, in: cluster, profile: profile)
        let report = SimulationReport.InjectedFault(time: cluster.now - start) { prefix + description.text }
        faults.injected.append(.init(source: source, fixed: fixed, report: report, id: state.id))
    }

    /// The faults of all periods so far, including those that were impossible.
    package var scheduled: [ScheduledFault] { faults.schedule.faults ?? [] }

    /// The time at which the latest fault has taken effect.
    package var latestStart: Instant? { faults.injected.last.map { start + $0.report.time } }

    /// Returns nil unless the fault has taken effect. Only a fault that acts on single requests counts them.
    package func effect(of fault: ScheduledFault) -> (start: Instant, summary: String, affectedRequests: Int?)? {
        guard let injected = faults.injected.first(where: { $0.source == .schedule(fault) }) else { return nil }

        let state = injected.id.flatMap(driver.world.faultState)
        let isCounted = state?.applied != nil && state?.hidesRefusals == false
        return (start + injected.report.time, injected.report.summary, isCounted ? state?.affected : nil)
    }

    /// The longest time that Consul needs to hand over a client's locks or to remove its services, if the run records
    /// a profile.
    package var expiryTime: Duration { profiler?.profile.clients.map(\.expiryTime).max() ?? .zero }

    // MARK: Ending

    /// The reasons why the run has not tested the schedule that the user has supplied.
    package var gaps: [String] {
        guard settings.isSupplied else { return [] }

        let hasLaterCall = settings.schedule.faults?.contains { $0.period >= faults.periods.count } == true
        let reasons = mismatches + (hasLaterCall ? ["the test did not ask for the random faults that it replaces"] : [])
        return reasons.unique.map { "the schedule doesn't fit the test: " + $0 }
    }

    /// The signs that a supplied schedule tests less than it did. They are no gaps, because a fix can be the reason.
    var warnings: [String] {
        guard settings.isSupplied else { return [] }

        let hasFaults = settings.schedule.faults?.contains { !$0.injection.fault.isVariation } == true
        let isIdle = !armed.isEmpty || hasFaults && cluster.journal.exposure.total.affected == 0
        return (isIdle ? ["a fault of the schedule affected no request"] : [])
            + (isCutShort ? ["the test's duration has cut a fault of the schedule short"] : [])
    }

    package func finish() -> RunFaults {
        if settings.recordsProfile, let profiler {
            for record in cluster.journal.openRecords where record.isUnderTest {
                profiler.record(record, in: cluster)
            }
            faults.profile = profiler.profile
        }
        return faults
    }
}
