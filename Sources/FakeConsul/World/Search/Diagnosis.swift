// SPDX-License-Identifier: MIT

/// Checks that a failure repeats, and shrinks its faults. The caller performs the runs:
///
///     while let settings = diagnosis.nextRun {
///         diagnosis.record(run(settings))
///     }
///
/// If the runs of a seed differ, each step takes several of them.
struct Diagnosis {
    private enum Phase {
        case confirming, shrinking, describing
    }

    let first: SimulationOutcome
    /// The failed run as the subject of a sentence, such as `Run 3`.
    let name: String
    /// Nil once the diagnosis is complete.
    private(set) var nextRun: RunSettings?
    /// False once two runs with the same faults have differed.
    private(set) var isDeterministic = true
    /// The number of reruns with the current faults, and of those that failed in the same way as the first run.
    private(set) var reruns = (total: 0, failed: 0)
    /// The search's other failures, and its further lines for the report.
    var otherFailures: [SimulationOutcome] = []
    var remarks: [String] = []

    /// The number of faults before any shrinking.
    private var faultCount: Int
    @Boxed private var shortest: SimulationOutcome
    /// The failed rerun with a timeline.
    @Boxed private var described: SimulationOutcome?
    @Boxed private var shrinker: ScheduleShrinker
    private var shrinkRunsLeft: Int
    /// True if the budget has ended before the candidates.
    private var isShrinkingIncomplete = false
    private var phase = Phase.confirming

    /// The number of reruns that show how reliably a failure repeats.
    private var sampleSize: Int {
        guard !first.isInRealTime else { return 2 }
        return first.isOfExam ? 4 : 10
    }
    private static let attemptsPerCandidate = 3
    /// Shrinking this many faults costs so little that it isn't worth a run to confirm the failure first.
    private static let maxUnconfirmedFaults = 2

    /// - Parameter budget: the number of runs for shrinking.
    init(of shrinker: ScheduleShrinker, named name: String, budget: Int) {
        self.shrinker = shrinker
        self.name = name
        first = shrinker.best
        faultCount = first.report.faults.count
        shortest = first
        shrinkRunsLeft = budget

        if first.failure?.kind == .escape || first.isInRealTime && (budget == 0 || faultCount == 0) {
            return
        } else if budget == 0, first.sequence == nil {
            skipShrinking()
        } else if faultCount > Self.maxUnconfirmedFaults || first.isOfExam {
            begin(.confirming, with: schedule)
        } else {
            shrink()
        }
    }

    /// Skips the shrinking if the failed run has taken the same course as a remembered one.
    mutating func compare(with earlier: RememberedFailure) {
        faultCount = max(faultCount, earlier.faultCount)
        if nextRun != nil, first.report.traceHash == earlier.traceHash {
            skipShrinking()
        }
    }

    private mutating func skipShrinking() {
        begin(.describing, with: schedule)
        // With a timeline, the first run already describes the failure.
        if first.details != nil || first.isInRealTime {
            record(first)
        }
    }

    /// Nil unless the failure has repeated. In real time, it may not have had the chance.
    var remembered: RememberedFailure? {
        guard let run = described ?? (first.isInRealTime ? first : nil) else { return nil }
        return RememberedFailure(
            schedule: schedule,
            fingerprints: run.faults.periods.map(\.fingerprint),
            faultCount: faultCount,
            traceHash: isDeterministic ? run.report.traceHash : ""
        )
    }

    /// The schedule that reproduces the failure.
    var schedule: RunSchedule { shortest.faults.schedule }

    var isRepeatable: Bool { described != nil }

    /// The violation that the report describes; nil for the test's own failure.
    var violation: RuleFinding? { (described ?? first).violations.first { $0.rule == first.failure?.rule } }

    var failureReport: FailureReport {
        let shown = described ?? first
        var report = FailureReport(name: name, run: shown.report, time: shown.failureTime, details: described?.details)
        report.faultCount = described == nil || schedule.isOnlySeed && faultCount == 0 ? nil : faultCount
        report.changes = shown.faults.changes
        report.isShrinkingIncomplete = isShrinkingIncomplete
        report.remarks = remarks + shown.remarks(omitting: otherFailures.compactMap(\.failure?.rule))
        return report
    }

    mutating func record(_ outcome: SimulationOutcome) {
        assert(nextRun != nil)
        let outcome = outcome.focused(on: first.failure?.kind).withoutLaterChanges
        let hasFailed = outcome.failure?.kind == first.failure?.kind
        reruns.total += 1
        reruns.failed += hasFailed ? 1 : 0
        if phase != .shrinking, !outcome.repeats(shortest) {
            isDeterministic = false
        }

        switch phase {
        case .confirming:
            hasFailed ? confirm(by: outcome) : retryConfirmation()
        case .shrinking:
            shrinkRunsLeft -= 1
            if hasFailed {
                shrinker.accept(outcome)
                shortest = shrinker.best
                described = outcome.isOfExam ? outcome : nil
            }
            if hasFailed || isDeterministic || reruns.total == Self.attemptsPerCandidate {
                shrink()
            }
        case .describing:
            if hasFailed, described == nil {
                described = outcome
                nextRun?.recordsTimeline = false
            }
            if isDeterministic || reruns.total == sampleSize {
                finish()
            }
        }
    }

    private mutating func confirm(by outcome: SimulationOutcome) {
        if outcome.isOfExam {
            // Unlike the first run, this one has had a fresh start.
            shrinker.restart(from: outcome)
            shortest = outcome
            described = outcome
            faultCount = outcome.report.faults.count
            isDeterministic = isDeterministic || nextRun?.schedule == first.sequence
        }
        shrink()
    }

    /// The failure may need the schedules that the program has gone through before.
    private mutating func retryConfirmation() {
        let next = (reruns.total == 1 ? first.sequence : nil) ?? schedule
        nextRun?.schedule = next
        if reruns.total == sampleSize {
            nextRun = nil
        }
    }

    private mutating func begin(_ phase: Phase, with schedule: RunSchedule) {
        self.phase = phase
        reruns = (0, 0)
        nextRun = RunSettings(schedule)
        nextRun?.isRerun = true
        nextRun?.recordsTimeline = phase == .describing || first.isOfExam
    }

    private mutating func shrink() {
        let candidate = shrinker.nextCandidate()
        if let candidate, shrinkRunsLeft > 0 {
            return begin(.shrinking, with: candidate)
        }

        isShrinkingIncomplete = candidate != nil
        guard described == nil else { return finish() }

        // This is the run that the command reproduces. It also leaves its cluster and its recording behind.
        begin(.describing, with: schedule)
    }

    private mutating func finish() {
        nextRun = nil

        // The simpler schedule has failed only by chance.
        if described == nil, schedule != first.faults.schedule {
            shortest = first
            begin(.describing, with: schedule)
        }
    }
}

extension SimulationOutcome {
    /// The messages of the same failure may differ in details.
    fileprivate func repeats(_ other: Self) -> Bool {
        failure?.kind == other.failure?.kind
            && (report.traceHash.isEmpty
                || report.traceHash == other.report.traceHash && report.duration == other.report.duration)
    }
}
