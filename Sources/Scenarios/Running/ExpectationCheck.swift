// SPDX-License-Identifier: MIT

import FakeConsul

/// Finds the windows of one expectation in a run, and asks the judge about them.
final class ExpectationCheck {
    private enum ExpiryRole {
        /// Its window includes that time.
        case waits
        /// A longer window would change the meaning of a total or a percentage, so it can only withdraw a pass.
        case checksAgain
    }

    private unowned let run: RunningScenario
    private let index: Int
    private let assertion: Expect.Assertion
    /// Nil for an assertion without a condition.
    private let expected: ResolvedScenario.ExpectedCondition?
    private let source: (any SeriesSource)?
    private let trigger: ResolvedScenario.Trigger
    /// The start of its windows, and the time from which events count; nil until it is known.
    private var start: (time: Duration, countsFrom: Duration?)?
    /// The end of the step in `during`; nil until then.
    private var stepEnd: Duration?
    /// The ends of the windows that are known to be decided.
    private var decidedEnds: [Duration] = []
    /// True if an assertion on the journal was not met when the run healed its last faults.
    private var needsHealing = false
    private var onset = EarlyOnset()

    init(_ index: Int, in run: RunningScenario) {
        self.run = run
        self.index = index
        assertion = run.scenario.expectations[index].assertion
        expected = run.resolved.expectations[index]
        source = expected.map { run.sources[$0.condition] }
        trigger = run.resolved.expectationStarts[index]
    }

    // MARK: The windows

    /// Call it after each change between the setup and the scenario.
    func updateBeforeScenario() {
        guard let condition = trigger.condition else { return }

        run.sources[condition].record()
        (source as? any EarlySource)?.record()
        onset.record(isTrue: run.steps.isTriggered(condition), at: run.testbed.now)
    }

    /// Notices the start of the expectation, and the end of its step.
    func update() {
        if start == nil, source?.isAvailable != false, let time = triggerTime {
            if time == .zero, let condition = trigger.condition,
                let paging = run.sources[condition] as? any PagingSource
            {
                onset.replay(paging.pages, for: condition, until: run.startedAt)
            }
            start = (time, countingStart(at: time))
        }
        if start != nil, stepEnd == nil, let step = trigger.enclosingStep, run.steps.hasEnded(step) {
            stepEnd = run.now
        }
    }

    /// Returns the time from which events count in a window that opens now; nil to count all.
    private func countingStart(at time: Duration) -> Duration? {
        switch trigger {
        case .at where time == .zero && run.scenario.expectations[index].at == nil:
            return nil
        case .when(let condition) where source == nil || source?.series.statistic != nil:
            // The event that has met a condition doesn't come `after` it.
            if let line = (run.sources[condition] as? OutputSource)?.time(ofLineThatMeets: condition.threshold) {
                return line + .nanoseconds(1)
            }
            // If the setup has met the condition, earlier events can violate an upper limit, but not meet a lower one.
            if let early = onset.start(before: run.startedAt), time == .zero,
                onset.isAfterSetup || expected?.expectation.hasUpperLimit != false
            {
                return early
            }
        default:
            break
        }
        return source?.countingStart(after: trigger, at: time) ?? time
    }

    private var triggerTime: Duration? {
        switch trigger {
        case .at(let time): max(time, run.now)
        case .afterStep(let step): run.steps.isFinished(step) ? run.now : nil
        case .during(let step): run.steps.hasBegun(step) ? run.now : nil
        case .when(let condition): run.steps.isTriggered(condition) ? run.now : nil
        }
    }

    /// Returns its window up to an end; nil if it has not started by then.
    private func window(until end: Duration?) -> Window? {
        guard let start, start.time <= end ?? Window.never else { return nil }

        var window = Window(start: start.time, end: end ?? Window.never)
        window.countsFrom = start.countsFrom
        window.safetyEnd = run.convergedAt ?? Window.never
        if run.hasProlongedFaults, expiryRole == .checksAgain, window.end < run.expiryEnd ?? .zero {
            // Only the longer window sees the healing.
            window.safetyEnd = window.end
        }
        window.healedAt = run.hasHealedFaults ? run.healedAt : nil
        // The final healing also ends a step, but the expectation must not see that.
        if let stepEnd, stepEnd <= window.end, stepEnd < window.healedAt ?? Window.never {
            window.end = stepEnd
            window.isStep = true
        } else {
            window.graceEnd = run.graceEnd
        }
        return window
    }

    /// The end of the steps; nil until then. Without a duration, effects that are on their way get the time to arrive.
    private var end: Duration? {
        guard let end = run.stepsEndedAt, run.hasOpenEnd else { return run.stepsEndedAt }
        guard source is any PagingSource else { return expiryRole == .waits ? run.expiryEnd ?? end : end }
        return if case .within? = expected?.mode { end } else { end + run.pagingTime }
    }

    /// The way it treats the time for which TTLs and lock-delays can hide a violation; nil if they can't.
    private var expiryRole: ExpiryRole? {
        guard run.hasOpenEnd, run.expiryTime > .zero else { return nil }
        guard let source, let expectation = expected?.expectation else {
            return if case .command = assertion { .checksAgain } else { nil }
        }
        guard !(source is any PagingSource), !source.inputs.isDisjoint(with: [.programs, .healthChecks, .ttls]) else {
            return nil
        }
        guard let statistic = source.series.statistic else { return .waits }

        let isTotal = expectation.threshold.unit == .count
        let limitsWorstCase = statistic.neverFalls && !isTotal
        let forbidsAny = !expectation.accepts(isTotal ? 1 : .leastNonzeroMagnitude)
        if expectation.acceptsZero, limitsWorstCase || forbidsAny {
            return .waits
        }

        // Correct clients keep sending requests, too.
        let growsAnyway = statistic == .count && source.series.safetyLimit == nil
        return expectation.hasUpperLimit && !growsAnyway ? .checksAgain : nil
    }

    var checksAgainAfterExpiry: Bool { expiryRole == .checksAgain }

    /// The window of the second check, if there is one.
    private var expiryWindow: Window? {
        guard expiryRole == .checksAgain, let end = run.expiryEnd, let window = window(until: end) else { return nil }
        return window.isStep ? nil : window
    }

    /// The window that decides the expectation, and another one in which a violation counts too.
    ///
    /// A scenario with a duration has only the first. Without one, it lasts until its jobs have finished, and its
    /// aftermath until the cluster has converged. Only the programs' own series outlast a healing of faults.
    private var windows: (main: Window?, other: Window?) {
        let ofSteps = window(until: end)
        guard run.scenario.duration == nil, ofSteps?.isStep != true, let stepsEnd = end else {
            return (ofSteps, nil)
        }

        let jobsEnd = run.jobsEnd.flatMap { $0 > stepsEnd ? $0 : nil }
        guard !run.hasHealedFaults else {
            let followsJobs = jobsEnd != nil && source?.inputs.contains(.programs) != false
            return followsJobs && ofSteps != nil ? (window(until: jobsEnd), ofSteps) : (ofSteps, nil)
        }

        // Nothing after the end counts towards a percentage.
        let aftermathEnd = run.convergedAt.map { max($0, stepsEnd) }
        let aftermath = source?.series.statistic?.neverFalls == false ? nil : window(until: aftermathEnd)
        guard let main = window(until: jobsEnd ?? stepsEnd) else { return (aftermath, nil) }
        return (main, aftermath)
    }

    // MARK: Waiting

    /// True while the final healing has to wait for it.
    var delaysHealing: Bool { awaitsExpiry || isUndecided(in: window(until: end)) }

    /// True while the end of the run has to wait for it.
    var delaysEnd: Bool {
        let (main, other) = windows
        return awaitsExpiry || isUndecided(in: main) || isUndecided(in: other)
    }

    private var awaitsExpiry: Bool {
        expiryWindow.map { run.now < $0.end || isUndecided(in: $0) } ?? false
    }

    private func isUndecided(in window: Window?) -> Bool {
        guard let window, let source, let expectation = expected?.expectation, !decidedEnds.contains(window.end),
            window.end < Window.never, run.now < window.end + expectation.timeToDecide
        else { return false }

        guard run.now >= window.end else { return true }

        if usesRules {
            run.alerts?.update()
        }
        guard !Judge.isUndecided(expectation, source.series, in: window) else { return true }

        decidedEnds.append(window.end)
        return false
    }

    private var usesRules: Bool { expected.map { run.scenario.needsRules(for: $0.condition) } ?? false }

    /// A request in the window can get the status that an assertion on the journal expects from the healing.
    func willHeal() {
        needsHealing = window(until: run.stepsEndedAt).map { checkJournal(in: $0).verdict.isFailure } ?? false
    }

    // MARK: The verdict

    /// Judges it once the run is over; nil for the assertions that `ProgramSet` decides.
    func conclude(with limits: LimitLog) -> Judgement? {
        switch assertion {
        case .rules, .command: return nil
        case .that, .always, .never, .journal: break
        }

        var judgement = judgeAllWindows(limits)
        if let condition = trigger.condition, (run.sources[condition] as? ProgramRequestSource)?.lastEarlyEvent != nil {
            judgement.warnings.append(
                "\(condition.text): the condition in after doesn't count the program's start; wait for its lines, or "
                    + "for the requests of a path"
            )
        }
        return judgement
    }

    private func judgeAllWindows(_ limits: LimitLog) -> Judgement {
        let (main, other) = windows
        guard let main else {
            let cause =
                onset.isAfterSetup && onset.hasPassed
                ? "the condition in after was only true for a while before the scenario"
                : "its start time or trigger did not come"
            return Judgement(.inconclusive("never evaluated, because " + cause))
        }

        if usesRules, !decidedEnds.contains(main.end) {
            run.alerts?.update()
        }

        let judgement = judge(in: main, and: other, limits)
        guard judgement.verdict.isPass, let whole = expiryWindow, whole.end > main.end else { return judgement }

        var later = judge(in: whole, limits)
        guard later.verdict.isFailure else { return later.withdrawnAt == nil ? judgement : later }

        // A failure during the final healing counts, unless the wait has added to it.
        var untilHealing = whole
        untilHealing.safetyEnd = whole.end
        guard judge(in: untilHealing, limits).number != judgement.number else {
            return discountingHealthyPeriod(later, in: whole)
        }

        later.apply([run.gapOfExpiry])
        guard hasGrownAnyway(after: main, until: whole.end, limits) else { return later }

        var passed = judgement
        passed.warnings.append("\(run.scenario.expectations[index].text): \(later.verdict.reason)")
        return passed
    }

    /// Returns true if a value has only exceeded its limit because the wait for an expiry has made the run longer.
    private func hasGrownAnyway(after main: Window, until end: Duration, _ limits: LimitLog) -> Bool {
        guard countedEvents == nil else {
            var withHealing = main
            withHealing.safetyEnd = run.convergedAt ?? Window.never
            let wait = main.end..<end
            return linesContinue(after: main)
                || !run.hasSeenExpiry && passes(in: withHealing) { !wait.contains($0.at) } == true
        }

        let recent = main.counting(from: max(main.start, run.timeline.steps.last?.at ?? .zero))
        return !run.hasSeenExpiry || (judge(in: recent, limits).number ?? 0) > 0
    }

    private func judge(in main: Window, and other: Window?, _ limits: LimitLog) -> Judgement {
        let judgement = judgeWithoutOtherTimes(in: main, limits)
        guard judgement.verdict.isPass, let other else { return judgement }

        // A count may well be too low in the shorter window.
        let second = judge(in: other, limits)
        let isTooLow = source?.series.statistic != nil && expected?.expectation.needsMore(than: second.number) == true
        let counts = second.verdict.isFailure || second.verdict == .inconclusive(Judge.metAfterHealing)
        guard counts, !isTooLow, source != nil || other.end > main.end else { return judgement }
        return discountingHealthyPeriod(second, in: other)
    }

    /// Nil unless it is about pages, and has started.
    var pageCheck: PageCheck? {
        guard let source = source as? any PagingSource, let expected, let window = windows.main else { return nil }
        return PageCheck(
            index: index,
            condition: expected.condition,
            expectation: expected.expectation,
            window: window,
            step: trigger.step,
            pagingTime: run.pagingTime,
            gapsOfMissingPage: gaps(of: source, for: expected.expectation, in: window, LimitLog(run)).filter {
                $0.results.contains(.failureOfLowerLimit) && $0.effect == .inconclusive
            },
            otherCause: run.programs?.encounters.first { $0.limit == .outsideServer }.map { ($0.text, .inconclusive) }
                ?? run.alertDelay.causeOfPages.map { ($0, .explanation) },
            hasFaultySetup: run.hasFaultySetup,
            waitStart: window.isStep || end == run.stepsEndedAt
                ? nil : [run.stepsEndedAt, run.jobsEnd].compactMap { $0 }.max(),
            pages: source.pages
        )
    }

    /// A control run can't leave out the setup, and the time of the setup's pages means nothing.
    private var lackOfStep: [Gap] {
        let scenario = run.scenario
        guard let expected, !expected.expectation.acceptsZero, expected.expectation.mode.mayBeFalse,
            !scenario.given.isEmpty, scenario.steps.allSatisfy(\.action.isWait),
            run.programs?.command == nil, run.faultFilter == nil
        else { return [] }

        let mayBeHeartbeat = scenario.reachesNoPerson(expected.condition)
        let text = "no step causes it, and a control run can't leave out a given block; make the cause a step"
        return mayBeHeartbeat ? [] : [Gap(.all, LimitEncounter(.controlRuns, text))]
    }

    /// The gaps that the rules of a real Prometheus cause. They are only known after `conclude`.
    var gapsOfRealAlerts: [Gap] {
        guard let alerts = run.realAlerts, let source = source as? any PagingSource, let expected,
            expected.condition.measure != .alerts, let window = windows.main
        else { return [] }

        let pages = source.pages.filter { page in
            let time = page.at - run.startedAt
            return time >= (window.countsFrom ?? time) && time <= window.end
        }
        return alerts.gaps(of: expected.condition, expected.expectation, pages: pages)
    }

    /// Judges a window, also with the events that may have come after its trigger although the run saw them before it.
    private func judge(in window: Window, _ limits: LimitLog) -> Judgement {
        let exact = judgeExactly(in: window, limits)
        guard source == nil || source?.series.statistic == .count else { return exact }

        if let start = run.lastMomentOfCommand(before: trigger, at: window.start) {
            return revise(exact, with: judgeExactly(in: window.counting(from: start), limits))
        }
        guard let doubt = doubtfulStart else { return exact }

        let wider = judgeExactly(in: window.counting(from: doubt.time), limits).verdict
        let differs = exact.verdict.isPass && wider.isFailure || exact.verdict.isFailure && wider.isPass
        return differs ? Judgement(.inconclusive(doubt.reason)) : exact
    }

    /// A program can react to a command's write before that command has exited, and so just before the window.
    private func revise(_ exact: Judgement, with withReactions: Judgement) -> Judgement {
        guard exact.verdict.isPass, withReactions.verdict.isFailure else {
            return withReactions.verdict.isPass || exact.results.contains(.failureOfLowerLimit) ? withReactions : exact
        }

        let reason =
            "it fails if the last moment of the step's command counts (\(withReactions.verdict.reason)); write with "
            + "put or request instead, or end the command with sleep 1 to leave that moment out"
        return Judgement(.inconclusive(reason))
    }

    private func judgeExactly(in window: Window, _ limits: LimitLog) -> Judgement {
        guard let source, let expectation = expected?.expectation else {
            return limits.qualify(checkJournal(in: window), dependingOn: [.programs, .requests])
        }

        var series = source.series
        series.hasEnded = true
        series.gaps = gaps(of: source, for: expectation, in: window, limits)
        if expiryRole != nil, !window.isStep {
            series.gaps += run.warningsOfLongTTLs
        }
        let judgement = Judge.judge(expectation, series, in: window)
        guard let earlyStart, window.start == .zero, !judgement.verdict.isFailure else { return judgement }

        var whole = Judge.judge(expectation, series, in: window.starting(at: earlyStart))
        guard let failedAt = whole.failedAt else { return whole }

        if failedAt < .zero {
            whole.verdict = .failed(
                "\(whole.verdict.reason), \(ScenarioRun.time(.zero - failedAt)) before the scenario"
            )
            whole.failedAt = .zero
        }
        if let period = run.healthyPeriod, run.startedAt + failedAt >= period.time.lowerBound {
            // Without that period, a step could have come in time.
            whole.apply([Gap(.failure, Self.encounter(with: period))])
        }
        return whole
    }

    /// The start of its period if the programs have met the condition in `after` before the scenario; nil if they have
    /// not, or if nothing is known about that time.
    private var earlyStart: Duration? {
        guard onset.isAfterSetup, source is any EarlySource, expected?.condition.load == nil,
            let condition = trigger.condition,
            !run.sources[condition].inputs.isDisjoint(with: [.programs, .healthChecks])
        else { return nil }
        return onset.start(before: run.startedAt).flatMap { $0 < .zero ? $0 : nil }
    }

    /// A time before the scenario from which events may count too, with the reason for a verdict that depends on it.
    private var doubtfulStart: (time: Duration, reason: String)? {
        guard start?.time == .zero, source == nil || source is any EarlySource, let condition = trigger.condition,
            let seen = onset.start(before: run.startedAt), let setupEnd = onset.setupEnd
        else { return nil }

        guard onset.isAfterSetup else {
            let reason =
                "the condition in after was true before your programs started, and only the events of their start meet "
                + "the expectation; remove after to count them, or wait for a step"
            return (seen, reason)
        }

        let problem =
            "the condition in after became true before the scenario, and no sample shows the exact moment, which "
            + "decides the result; "
        let untested = #"replace after with at = "0s", which leaves the time before the scenario untested"#
        guard case .polls(let samples) = run.sources[condition].series.samples else {
            // The rules are only evaluated at the end of the healthy period.
            return run.scenario.needsRules(for: condition) ? (setupEnd - run.startedAt, problem + untested) : nil
        }
        return samples.last { $0.at < seen && !condition.threshold.holds(for: $0) }.map {
            ($0.at + .nanoseconds(1), problem + "wait for lines of the program's output instead, or " + untested)
        }
    }

    private func gaps(
        of source: any SeriesSource,
        for expectation: Expectation,
        in window: Window,
        _ limits: LimitLog
    ) -> [Gap] {
        let (own, ofLimits) = (source.gaps(for: expectation, in: window), limits.gaps(for: source.inputs, in: window))
        // The first gap is shown, and a source of pages knows the cure for a limit.
        return source is any PagingSource ? lackOfStep + own + ofLimits + gapsOfRealAlerts : ofLimits + own
    }

    /// The journal has its own judge, which the Swift API and the control API share.
    private func checkJournal(in window: Window) -> Judgement {
        guard case .journal(let match, let expectation) = assertion, window.end < Window.never else {
            return .undecided
        }

        func verdict(in window: Window) -> Verdict {
            run.testbed.journal.verify(JournalCheck(run.restrict(match, to: window), expectation)).verdict
        }

        let result = verdict(in: window)
        if needsHealing, result.isPass, window.end == run.stepsEndedAt {
            return Judgement(.inconclusive(Judge.metAfterHealing))
        }

        var whole = window
        whole.end = window.healedAt == nil ? window.graceEnd ?? Window.never : Window.never
        guard result.isFailure, !window.isStep, case let later = verdict(in: whole), later.isPass else {
            return Judgement(result, at: window.end)
        }

        // The missing requests have arrived after the end.
        guard window.healedAt == nil else { return Judgement(.inconclusive(Judge.metAfterHealing)) }
        return window.graceEnd == nil ? Judgement(result, at: window.end) : Judgement(later)
    }
}

// MARK: Totals

/// A total grows with the length of a run, so the times before and after the scenario must not decide it.
extension ExpectationCheck {
    /// Nil for a measure that is no total.
    private var eventsOfTotal: [RequestEvent]? {
        guard !(source is PageSource), case .events(let events, _, .count)? = source?.series.samples else { return nil }
        return events
    }

    /// The same without a receiver's calls, for which the run waits after the scenario on purpose.
    private var countedEvents: [RequestEvent]? { source is CallSource ? nil : eventsOfTotal }

    private func judgeWithoutOtherTimes(in window: Window, _ limits: LimitLog) -> Judgement {
        var judgement = judge(in: window, limits)
        guard judgement.verdict.isFailure, mayDoubtLines(after: window) else {
            return discountingHealthyPeriod(judgement, in: window)
        }

        var exact = window
        exact.safetyEnd = window.end
        var result = discountingHealthyPeriod(judge(in: exact, limits), in: exact)
        guard result.verdict.isPass else { return result }

        guard linesContinue(after: window) else {
            let advice =
                "to count the later lines, let the duration outlast the faults and the recovery. To leave them out, "
                + "expect this during a step that ends before the scenario"
            judgement.apply([Gap(.failure, "only after the scenario's end; " + advice)])
            // The passes of other seeds must not make up for it.
            judgement.hasMetLimit = true
            return judgement
        }

        let text = run.scenario.expectations[index].text
        result.warnings.append("\(text): \(judgement.verdict.reason), but only after the scenario's end")
        return result
    }

    /// Needs more evidence if the healing or an expiry could have caused the later lines.
    private func linesContinue(after window: Window) -> Bool {
        let minIntervals = run.hasHealedFaults || run.hasSeenExpiry ? 3 : 1
        return source?.series.continues(across: window.end, minIntervals: minIntervals) == true
    }

    /// Lines after a `duration` surely count if any line is forbidden, or if the healing has ended a silence.
    private func mayDoubtLines(after window: Window) -> Bool {
        guard run.scenario.duration != nil, expected?.expectation.forbidsAnyEvent == false, let events = countedEvents
        else { return false }

        return !run.hasHealedFaults || events.count { $0.at >= window.start && $0.at < window.end } > 1
            || linesContinue(after: window)
    }

    /// Withdraws the verdict on a total if the events of the healthy period have decided it.
    private func discountingHealthyPeriod(_ judgement: Judgement, in window: Window) -> Judgement {
        guard let period = run.healthyPeriod, window.includesEarlyEvents,
            let passes = passes(in: window, without: period)
        else { return judgement }

        var result = judgement
        result.apply([Gap(passes ? .failure : .pass, Self.encounter(with: period))])
        return result
    }

    private static func encounter(with period: RunningScenario.HealthyPeriod) -> LimitEncounter {
        let advice =
            #"; start the expectation with at = "0s" to leave that time out, or let ready wait for the program's start"#
        return LimitEncounter(.healthyPeriod, "that includes " + period.text + advice)
    }

    /// - Returns: nil if the period has added nothing to a total, or if the expectation forbids every event.
    private func passes(in window: Window, without period: RunningScenario.HealthyPeriod) -> Bool? {
        let start = period.time.lowerBound - run.startedAt
        let time = Window(start: max(start, window.countsFrom ?? start), end: period.time.upperBound - run.startedAt)
        guard case .journal(let match, let expectation) = assertion else {
            let isInPeriod = { (event: RequestEvent) in event.at >= time.start && event.at < time.end }
            guard let expectation = expected?.expectation, !expectation.forbidsAnyEvent,
                eventsOfTotal?.contains(where: isInPeriod) == true
            else { return nil }

            // If the other events decide nothing, those of the period have met a lower limit, or exceeded an upper one.
            return passes(in: window) { !isInPeriod($0) } ?? expectation.acceptsZero
        }
        guard expectation.accepts(0) != true || expectation.accepts(1) == true else { return nil }

        let surplus = run.requestCount(of: match, in: time)
        return surplus == 0 ? nil : expectation.accepts(run.requestCount(of: match, in: window) - surplus)
    }

    /// Judges a total with only some of its events; nil if that is inconclusive, or if the measure is no total.
    private func passes(in window: Window, counting isCounted: (RequestEvent) -> Bool) -> Bool? {
        guard let expectation = expected?.expectation, let events = eventsOfTotal, var series = source?.series,
            case .events(_, let senders, _) = series.samples
        else { return nil }

        series.samples = .events(events.filter(isCounted), senders: senders, .count)
        series.hasEnded = true
        let verdict = Judge.judge(expectation, series, in: window).verdict
        return verdict.isPass || verdict.isFailure ? verdict.isPass : nil
    }
}
