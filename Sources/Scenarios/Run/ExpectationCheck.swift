// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks one expectation during a run.
struct ExpectationCheck {
    private let assertion: Expect.Assertion
    /// Nil for an assertion without a condition, which is evaluated at the end.
    let expected: ResolvedScenario.Expectation?
    private let start: ResolvedScenario.Trigger
    /// The time at which the expectation became active; nil if it includes the warm-up, or is not active yet.
    private(set) var activeSince: Instant?
    /// The counts since the expectation became active; nil until then.
    private var tally: Tally?
    private var activationTime = Duration.zero
    /// The start of the latest sample that it has checked, if it is about a probe's state.
    private(set) var lastSampleTime: Duration?
    /// The alerts that have fired without a break since the expectation became active; nil before the first sample.
    private var earlierAlerts: Set<String>?
    /// The end of the step in `during`; nil until then.
    private var stepEndedAt: Duration? { tally?.requests.end }
    /// The time at which a count exceeded the limit that it must meet at the end.
    private var exceededAt: Duration?
    private var falseSince: Duration?
    /// The longest time for which the condition was false.
    private(set) var longest = Duration.zero
    /// True if the condition was still false at the last measurement, so that `longest` is only a lower bound.
    private(set) var isLowerBound = false
    /// The time at which the expectation failed; nil if it has not.
    private(set) var failedAt: Duration?
    private(set) var latest = ConditionState(holds: false, measuredValue: "")
    /// True while a condition on the cluster's state has never been false, even before the expectation became active.
    private(set) var wasAlwaysTrue: Bool
    /// True once the subject of the condition has existed: see `RunningScenario.hasSubject`.
    private(set) var hasSeenSubject = false
    private(set) var evaluations = 0
    /// True if the expectation was still not met when the run healed its last faults.
    var dependsOnHealing = false
    /// The measurement that violated the expectation before that healing.
    private var valueBeforeHealing: String?
    /// True if the verdict was decided before the final healing.
    private var isClosed = false
    /// True if the command has reset the cluster or injected a fault, which changes what the expectation measures.
    private var isInterrupted = false
    /// True if that doesn't matter, because the expectation says nothing about the command.
    var isSkipped: Bool { isInterrupted && !isClosed && failedAt == nil && expected?.condition.isAboutPath == false }
    /// True if the expectation is about requests or data, which a command can change.
    var canJudgeCommand: Bool {
        guard let condition = expected?.condition else { return true }
        return condition.isAboutPath || [.value, .instances].contains(condition.measure)
    }
    private(set) var verdict = Verdict.inconclusive("the run ended before it was decided")

    init(_ index: Int, of resolved: ResolvedScenario) {
        assertion = resolved.scenario.expectations[index].assertion
        start = resolved.expectationStarts[index]
        expected = resolved.expectations[index]
        wasAlwaysTrue = expected.map { $0.mode.mayBeFalse && !$0.condition.isCumulative } ?? false
    }

    /// Orders the passing runs of a search: the higher, the closer the expectation came to failing.
    var severity: Double {
        guard let expected else { return 0 }

        if case .within = expected.mode {
            return longest.inSeconds
        }
        return (latest.number ?? 0) * (expected.isUpperLimit ? 1 : -1)
    }

    // MARK: Evaluating

    /// Evaluates the expectation at the current time.
    ///
    /// - Parameter recheck: receives the delay after which the caller must evaluate the expectation again.
    mutating func evaluate(at run: RunningScenario, recheck: (Duration) -> Void) {
        guard failedAt == nil, !isInterrupted else { return }
        guard !isClosed else { return checkMutualExclusion(run) }

        let isActive = activate(run, recheck)
        // The result of a probe describes the time at which its sample began.
        let sampleTime = expected.flatMap { run.sampleTime(of: $0.condition) }
        if isActive, let step = start.enclosingStep {
            follow(step, until: sampleTime ?? run.now, in: run)
        }
        guard let expected, !isClosed else { return }

        if expected.condition.measure == .alerts, let sampleTime, sampleTime < .zero {
            return
        }
        if wasAlwaysTrue, run.canEvaluate(expected.condition) {
            wasAlwaysTrue = run.check(expected.condition).holds
        }

        // Keys, services and lock holders may be expected to be gone. Otherwise, clients must act while it applies.
        if !hasSeenSubject, isActive || expected.condition.measure.subject != .load || expected.forbidsAny {
            hasSeenSubject = run.hasSubject(of: expected.condition)
        }

        guard isActive else { return }
        if let sampleTime {
            guard sampleTime >= activationTime, sampleTime != lastSampleTime else { return }
            lastSampleTime = sampleTime
        }

        switch expected.mode {
        case .end where expected.limitsCountOfUserCode:
            exceededAt = exceededAt ?? (measure(expected, run) ? nil : run.now)
        case .end:
            if start.enclosingStep != nil, !expected.condition.isCumulative {
                measure(expected, run)
            }
        case .always:
            check(expected, run, hasToHold: true)
        case .never:
            check(expected, run, hasToHold: false)
        case .within(let limit) where expected.condition.measure == .alerts && !expected.acceptsZero:
            awaitAlert(expected, run, within: limit)
        case .within(let limit):
            check(expected, run, within: limit, recheck)
        }
    }

    private mutating func check(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        within limit: Duration,
        _ recheck: (Duration) -> Void
    ) {
        let time = lastSampleTime ?? run.now
        let since = falseSince ?? (evaluations == 0 ? activationTime : time)
        let holds = measure(expected, run)
        longest = max(longest, time - since)
        isLowerBound = time - since >= longest && !holds

        // Unlike a probe's state, an alert can't have changed between two samples.
        if expected.condition.measure == .alerts, time - since > limit {
            latest.measuredValue += holds ? ", but too late" : ""
            return fail(at: since + limit)
        }

        if holds {
            if falseSince.take() != nil, let stepEndedAt, time >= stepEndedAt {
                verdict = Self.metAfterStep
                isClosed = true
            }
            return
        }

        if falseSince == nil {
            recheck(limit + .nanoseconds(1))
        }

        falseSince = since
        if time - since > limit {
            fail(at: run.now)
        }
    }

    /// Waits for an alert to start firing. It may resolve later, but alerts that were already firing don't count.
    private mutating func awaitAlert(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        within limit: Duration
    ) {
        guard let alerts = run.alerts else { return }

        // The trigger may be another alert of the same evaluation.
        let before = activationTime - .seconds(start.condition == nil ? 0 : 1)
        let firing = Set(alerts.firingAlerts(for: expected.condition))
        let earlier = firing.intersection(
            earlierAlerts ?? Set(alerts.firingAlerts(for: expected.condition, at: before))
        )
        earlierAlerts = earlier
        longest = alerts.sampleTime - activationTime

        let holds = measure(expected, run)
        guard longest > limit || holds && firing != earlier else {
            falseSince = activationTime
            return
        }

        falseSince = nil
        if holds, firing == earlier {
            verdict = .inconclusive(
                "\(latest.detail) was already firing; let it resolve first, or select another alert"
            )
        } else if longest > limit {
            latest.measuredValue += holds ? ", but too late" : ""
            fail(at: activationTime + limit)
        } else if let stepEndedAt, alerts.sampleTime >= stepEndedAt {
            verdict = Self.metAfterStep
        } else {
            wasAlwaysTrue = false
            conclude(run)
        }
        isClosed = true
    }

    /// Decides the expectation at the end of its step, unless responses or the end of `within` are still to come.
    private mutating func follow(_ step: Int, until time: Duration, in run: RunningScenario) {
        if stepEndedAt == nil, run.steps.hasEnded(step) {
            tally?.requests.end = run.now
        }
        if let stepEndedAt, time >= stepEndedAt, falseSince == nil, expected?.condition.countsRequests != true {
            close(run)
        }
    }

    /// Activates the expectation if its trigger has fired, and returns true if it is active.
    private mutating func activate(_ run: RunningScenario, _ recheck: (Duration) -> Void) -> Bool {
        if tally != nil {
            return true
        }

        if let expected, !run.canEvaluate(expected.condition) {
            return false
        }

        switch start {
        case .at(let time):
            if run.now < time {
                if run.now == .zero {
                    recheck(time)
                }
                return false
            }
        case .afterStep(let step):
            if !run.steps.isFinished(step) {
                return false
            }
        case .during(let step):
            if !run.steps.hasBegun(step) {
                return false
            }
        case .when(let condition):
            if !run.steps.isTriggered(condition) {
                return false
            }
        }

        activationTime = run.now
        let isLate = run.now > .zero || start.enclosingStep != nil
        tally = Tally(for: expected?.condition, since: isLate ? run.now : nil)
        activeSince = isLate ? run.testbed.now : nil
        if let condition = expected?.condition, condition.isCumulative, isLate {
            let baseline = callsBeforeStep(for: condition, in: run) ?? run.counter(of: condition)
            tally?.baseline = baseline
        }
        return true
    }

    /// A watch can report a write before the step has got its response. That call still comes `after` the step.
    private func callsBeforeStep(for condition: Condition, in run: RunningScenario) -> Int? {
        guard case .afterStep(let step) = start, !run.scenario.steps[step].takesTime,
            let time = run.timeline.steps.first(where: { $0.step == step })?.at
        else { return nil }
        return run.receiver(of: condition)?.count(for: condition, before: run.startedAt + time)
    }

    @discardableResult
    private mutating func measure(_ expected: ResolvedScenario.Expectation, _ run: RunningScenario) -> Bool {
        var tally = tally.take() ?? Tally(for: expected.condition)
        latest = run.check(expected.condition, &tally, forAll: expected.mode.hasToHold)
        self.tally = tally
        evaluations += latest.isKnown ? 1 : 0
        return latest.holds
    }

    private mutating func check(
        _ expected: ResolvedScenario.Expectation,
        _ run: RunningScenario,
        hasToHold: Bool
    ) {
        if measure(expected, run) != hasToHold, latest.isKnown {
            fail(at: expected.condition.measure == .alerts ? lastSampleTime ?? run.now : run.now)
        }
    }

    private mutating func fail(at time: Duration) {
        failedAt = time
        verdict = .failed(
            "got \(valueBeforeHealing ?? latest.measuredValue)" + (latest.detail.isEmpty ? "" : ": " + latest.detail)
        )
    }

    /// Two holders of a lock, or two leaders, are a bug whatever has caused them, so their limit outlasts the healing.
    private mutating func checkMutualExclusion(_ run: RunningScenario) {
        guard let expected, tally != nil, start.enclosingStep == nil, !expected.mode.mayBeFalse,
            expected.condition.measure == .holders || expected.condition.measure == .passing && expected.isUpperLimit,
            let count = run.check(expected.condition).number, count > 1
        else { return }
        check(expected, run, hasToHold: expected.mode.hasToHold)
    }

    // MARK: The final healing

    /// Decides the expectation now, unless it is not met yet or an outage in progress can still violate it.
    ///
    /// - Parameter isHealing: true if faults are about to be healed, so that no later evidence would count.
    mutating func closeIfMet(_ run: RunningScenario, isHealing: Bool) {
        guard !isClosed, !isInterrupted, tally != nil, let end = run.stepsEndedAt, !isUndecided(since: end, in: run),
            !awaitsElection(in: run), stepEndedAt == nil
        else { return }

        // A program is as likely to print an error while it recovers.
        if expected?.condition.measure == .lines, expected?.limitsCountOfUserCode == true, start.enclosingStep == nil {
            return
        }

        var decided = self
        decided.evaluate(at: run) { _ in }
        decided.conclude(run)
        let isMet = decided.failedAt == nil && decided.falseSince == nil
        if isMet, isHealing || decided.verdict.isPass {
            self = decided
            isClosed = true
        }
    }

    /// Returns true while the last step may still cause an election, which counts unless the scenario has a duration.
    func awaitsElection(in run: RunningScenario) -> Bool {
        guard expected?.condition.measure == .elections, failedAt == nil, !isClosed, !isInterrupted,
            run.scenario.duration == nil, let end = run.stepsEndedAt, run.now < end + Self.recoveryTime
        else { return false }

        return run.testbed.datacenters.contains { run.testbed.state.leader(of: $0) == nil }
    }

    /// Keeps the final healing from starting the expectation, and from making it pass.
    mutating func willHeal(_ run: RunningScenario) {
        guard !isClosed, !isInterrupted, failedAt == nil, stepEndedAt == nil else { return }

        var decided = self
        decided.conclude(run)
        if tally == nil {
            self = decided
            isClosed = true
        } else if decided.failedAt != nil {
            dependsOnHealing = true
            valueBeforeHealing = decided.latest.measuredValue
        }
    }

    /// A description of the condition if it is false but still within its time limit; nil otherwise.
    var pending: String? {
        guard falseSince != nil, failedAt == nil else { return nil }
        return expected.map { "\($0.condition.text) is still false" }
    }

    /// Returns true if the condition has been false since a time, and is still within its limit.
    func isPending(since time: Duration) -> Bool {
        failedAt == nil && falseSince.map { $0 < time } ?? false
    }

    /// Returns true while an outage lasts that had begun by a given time, and has not failed the expectation yet.
    func isUndecided(since time: Duration, in run: RunningScenario) -> Bool {
        guard failedAt == nil, !isInterrupted, !isClosed, stepEndedAt == nil, let expected, var tally else {
            return false
        }

        let condition = expected.condition
        if let sampleTime = run.sampleTime(of: condition), sampleTime < time {
            return true
        }

        let isMet = run.check(condition, &tally).holds == expected.mode.hasToHold
        switch (condition.measure, expected.mode) {
        case (.outage, _), (.slowest, _), (.percentile, _):
            guard isMet, expected.isUpperLimit else { return false }
            return condition.measure == .outage && tally.requests.hasOutage(since: time)
                || run.hasPendingRequest(for: condition, since: time)
        case (_, .within):
            return falseSince.map { $0 <= time } ?? false
        case (.errors, _):
            guard expected.isUpperLimit || condition.comparison == .equal else {
                return false
            }
            return !isMet || run.hasPendingRequest(for: condition, since: time)
        case (.calls, .end):
            return !isMet && !expected.acceptsZero
        case (_, .end):
            return !isMet && !condition.isCumulative
        default:
            return false
        }
    }

    /// The time for which the final healing waits while the expectation is undecided.
    var timeToDecide: Duration {
        if case .within(let limit)? = expected?.mode {
            return limit + Self.recoveryTime
        }
        guard case .number(let bound, .duration)? = expected?.condition.bound else { return Self.recoveryTime }
        return .nanoseconds(Int64(min(bound, Double(Scenario.durationRange.upperBound.nanoseconds) / 2)))
            + Self.recoveryTime
    }

    private static let metAfterStep = Verdict.inconclusive(
        "it was only met after its step had ended; make the step longer"
    )
    static let metAfterHealing = Verdict.inconclusive(
        "it was only met after the final healing; to expect a recovery, end the fault with for or heal"
    )

    /// The time in which a cluster gets over a fault that it tolerates, such as the loss of its leader.
    private static let recoveryTime = Duration.seconds(60)

    // MARK: A command's interference

    /// The scenario restores its data and its faults after a reset, but not the journal or the state of its clients.
    mutating func clusterWasReset() {
        let isRestored = [.leaders, .value, .instances].contains(expected?.condition.measure)
        // The length of an outage is unknown if the reset has ended it.
        isInterrupted = isInterrupted || !isRestored || falseSince != nil
        falseSince = nil
    }

    /// Limits on elections and on the simulated clients hold for the scenario's faults, but not for further ones.
    mutating func commandInjectedFault() {
        guard !canJudgeCommand else { return }

        isInterrupted = true
        falseSince = nil
    }

    // MARK: The verdict

    /// Decides the expectation now. Later events don't count.
    mutating func close(_ run: RunningScenario) {
        guard !isInterrupted else { return }

        conclude(run)
        isClosed = true
    }

    /// Sets the verdict of an assertion that the run has checked itself.
    mutating func decide(_ verdict: Verdict, at time: Duration) {
        self.verdict = verdict
        failedAt = verdict.isFailure ? time : nil
    }

    /// Withdraws the verdict if the expectation's probe has not worked at any time of the run.
    mutating func requireWorkingProbe(_ run: RunningScenario) {
        guard let probe = expected.flatMap({ run.probe(of: $0.condition) }),
            let reason = verdict.isFailure ? probe.lackOfContact : probe.lackOfEvidence
        else { return }
        decide(.inconclusive(reason), at: run.now)
    }

    /// Evaluates the expectation at the end of the run.
    mutating func conclude(_ run: RunningScenario) {
        guard !isClosed else { return }

        if isInterrupted {
            verdict =
                failedAt == nil
                ? .inconclusive("not checked, because the command has \(run.command?.interference ?? "")") : verdict
            return
        }

        guard tally != nil else {
            verdict = .inconclusive("never evaluated, because its start time or trigger did not come")
            return
        }

        if case .journal(var match, let expectation) = assertion {
            match.since = [match.since, activeSince].compactMap { $0 }.max()
            verdict = run.testbed.journal.verify(JournalCheck(match, expectation)).verdict
            failedAt = verdict.isFailure ? run.now : nil
            if dependsOnHealing, verdict.isPass {
                verdict = Self.metAfterHealing
            }
        }

        guard failedAt == nil, let expected else { return }
        guard lastSampleTime != nil || run.sampleTime(of: expected.condition) == nil else {
            verdict = .inconclusive(Self.noSample)
            return
        }

        if case .end = expected.mode {
            // At the end of a step, the state is already that after its fault.
            let isMeasured = stepEndedAt != nil && !expected.condition.isCumulative && !latest.measuredValue.isEmpty
            if !(isMeasured ? latest.holds : measure(expected, run)) {
                fail(at: exceededAt ?? stepEndedAt ?? run.now)
            }
        } else if case .within = expected.mode {
            let needsLeader = expected.condition.measure == .leaders && expected.condition.comparison == .atLeast
            let isEvent = expected.condition.isCumulative || expected.condition.measure == .alerts
            let other = isEvent ? "time until it was true" : "longest time to recover"
            let label = needsLeader ? "longest time without a leader" : other
            latest.measuredValue = "\(label): \(GoDuration.format(.milliseconds(longest.milliseconds)))"
        }

        if failedAt == nil, let tally {
            verdict = verdictWithoutViolation(expected, tally, run)
        }
    }
}
