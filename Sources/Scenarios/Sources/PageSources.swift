// SPDX-License-Identifier: MIT

import FakeConsul

/// A source whose samples count pages, so that a control run can tell which of them a step has caused.
protocol PagingSource: SeriesSource {
    /// The pages so far, in order.
    var pages: [Page] { get }
}

/// The calls of a receiver.
final class CallSource: PagingSource, EarlySource {
    let inputs: Limit.Inputs = [.programs, .healthChecks, .watches]

    private unowned let run: RunningScenario
    private let condition: Condition
    private let receiver: ReceiverLog?
    private var counter = Counter()

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        self.condition = condition
        receiver = run.receivers.first { $0.name == condition.subject }
    }

    var pages: [Page] { receiver?.calls(for: condition) ?? [] }
    var series: Series { counter.series(completeUntil: run.now) }

    func record() {
        if run.hasRoom(forSamples: receiver?.calls.count ?? 0) {
            counter.append(pages[counter.events.count...].map(\.at), in: run)
        }
    }

    func countingStart(after trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration {
        run.startOfCalls(after: trigger, at: now)
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let ofField = receiver?.lackOfField(in: condition).map {
            [Gap(.passOfUpperLimit, $0), Gap(.failureOfLowerLimit, $0, effect: .explanation)]
        }
        return (ofField ?? []) + run.gapsOfCalls(to: receiver.map { [$0] } ?? [], in: window) + remarkOnEarlyCalls
            + warningOfEarlyPass(of: expectation, in: window)
    }

    /// A heartbeat needs no cause, so no control run notices that the first one has come before all steps.
    private func warningOfEarlyPass(of expectation: Expectation, in window: Window) -> [Gap] {
        let count = counter.events.count { $0.at < .zero && $0.at >= window.countsFrom ?? $0.at }
        guard run.scenario.reachesNoPerson(condition), !run.scenario.steps.allSatisfy(\.action.isWait),
            !expectation.acceptsZero, !expectation.hasUpperLimit, expectation.accepts(Double(count))
        else { return [] }

        let text =
            "\(condition.text) was already true before the scenario, so it says nothing about the steps; to leave "
            + #"the earlier calls out, start the expectation with at = "0s" or after a step"#
        return [Gap(.pass, text, effect: .warning)]
    }

    /// A rare heartbeat may only have come in the healthy period.
    private var remarkOnEarlyCalls: [Gap] {
        guard run.healthyPeriod != nil, let last = pages.last, last.at < run.startedAt else { return [] }

        let text =
            "the last one came \((run.startedAt - last.at).roughText) before the scenario; if it is a heartbeat, let "
            + "the scenario last longer than its interval"
        return [Gap(.failureOfLowerLimit, LimitEncounter(.healthyPeriod, text).text, effect: .explanation)]
    }
}

/// Everything that would reach a person: the alerts that Alertmanager would send, and the calls that report a problem.
final class PageSource: PagingSource, EarlySource {
    let inputs: Limit.Inputs = [.programs, .healthChecks, .watches]

    private unowned let run: RunningScenario
    private let receivers: [ReceiverLog]

    init(in run: RunningScenario) {
        self.run = run
        receivers = run.receivers.filter(\.receiver.pages)
    }

    private var knownUntil: Instant { min(run.testbed.now, run.alerts?.knownUntil ?? .latest) }

    var pages: [Page] {
        let all = (run.alerts?.evaluator.pages ?? []) + receivers.flatMap(\.calls.reportingProblems.certain)
        return all.filter { $0.at <= knownUntil }.sorted { $0.at < $1.at }
    }

    var series: Series {
        let events = run.hasBegun ? pages.map { RequestEvent(at: $0.at - run.startedAt) } : []
        var series = Series(.events(events, .count), completeUntil: run.hasBegun ? knownUntil - run.startedAt : .zero)
        series.isDelayed = true
        return series
    }

    func record() {
        _ = run.hasRoom(forSamples: receivers.reduce(0) { $0 + $1.calls.count })
    }

    func countingStart(after trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration {
        run.startOfCalls(after: trigger, at: now)
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let ofCalls =
            run.gapsOfCalls(to: receivers, areAll: true, in: window)
            + gapsOfAmbiguousCalls(for: expectation, in: window) + remarksOnCalls(for: expectation, in: window)
        guard let evaluator = run.alerts?.evaluator else { return ofCalls }

        let nearMiss = evaluator.nearMiss(since: run.startedAt + window.start).map {
            [Gap(.failureOfLowerLimit, $0, effect: .explanation)]
        }
        let ofRules = AlertSource(selecting: evaluator.pagingSelector, in: run).gaps(for: expectation, in: window)

        // An alert that has paged can't page again for the step.
        let isFiring = Set(evaluator.pagingAlerts(firing: true, at: run.startedAt + window.start))
        let early = evaluator.pages.first { $0.at <= run.startedAt && $0.reports(anyOf: isFiring) }
        let ofEarly =
            run.scenario.given.contains(where: \.action.isFault)
            ? nil
            : early.map {
                [Gap(.passOfUpperLimit, "\($0.name) has paged before the scenario began, and is still firing")]
            }
        return (ofEarly ?? []) + (nearMiss ?? []) + ofRules + ofCalls + gapsOfUnsentAlerts(of: evaluator, in: window)
    }

    private func gapsOfAmbiguousCalls(for expectation: Expectation, in window: Window) -> [Gap] {
        let end: Duration =
            switch expectation.mode {
            case _ where expectation.hasUpperLimit: window.end
            case .within(let limit): window.start + limit
            case .always, .never, .end: window.graceEnd ?? window.end
            }
        let calls = receivers.flatMap(\.calls.reportingProblems.ambiguous).filter {
            let time = $0.at - run.startedAt
            return time >= (window.countsFrom ?? time) && time <= end
        }
        return calls.prefix(1).map {
            let text =
                "\($0.text) counts fewer alerts than the previous call, and doesn't show whether one of them is new. "
                + "Use a webhook receiver, or expect `calls of` this receiver"
            return Gap(.tooLow, text)
        }
    }

    /// A monitor can say in its own words that all is well, or report a problem with an empty list.
    private func remarksOnCalls(for expectation: Expectation, in window: Window) -> [Gap] {
        let start = window.countsFrom.map { run.startedAt + $0 }
        let isInWindow = { (call: Page) in call.at >= (start ?? call.at) }
        if let page = pages.first(where: isInWindow) {
            let text = "\(page.text) is the same call as before the scenario began, so it may not report a problem"
            let gap =
                expectation.acceptsZero ? Gap(.failure, text, effect: .explanation) : Gap(.pass, text, effect: .warning)
            return page.repeatsSetup ? [gap] : []
        }

        return receivers.compactMap { receiver in
            let calls = receiver.calls.filter(isInWindow)
            guard !calls.isEmpty, !calls.contains(where: \.reportsProblem) else { return nil }

            let text = "\(receiver.name) got \(counted(calls.count, "call")), but none reported a problem"
            return Gap(.failureOfLowerLimit, text + ": " + calls[0].name, effect: .explanation)
        }
    }

    /// A `duration` can end the scenario while Alertmanager still holds a page back.
    private func gapsOfUnsentAlerts(of evaluator: any AlertEvaluator, in window: Window) -> [Gap] {
        guard let duration = run.scenario.duration, !window.isStep, window.end >= duration else { return [] }

        let end = min(knownUntil, run.startedAt + duration)
        let sent = evaluator.pages.filter { $0.at <= end }
        let old = evaluator.pagingAlerts(firing: true, at: run.startedAt)
        return [true, false].compactMap { isFiring in
            let alerts = evaluator.pagingAlerts(firing: isFiring, at: end)
            let unsent = alerts.first { alert in !old.contains(alert) && !sent.contains { $0.reports(anyOf: [alert]) } }
            return unsent.map {
                let text = "\($0) was \(isFiring ? "firing" : "pending") at the end, so a page may be on its way"
                return Gap(
                    .passOfUpperLimit,
                    text + ": remove the duration",
                    effect: isFiring ? .inconclusive : .warning
                )
            }
        }
    }
}

extension RunningScenario {
    /// The time that a program gets to page. A real alert may also wait for Alertmanager's `group_interval`.
    private var maxPagingTime: Duration { max(.seconds(600), realRuleTimes.longestFor + .seconds(300)) }

    /// The time after a step within which its pages arrive.
    var pagingTime: Duration {
        let ofCalls: Duration = testbed is EmbeddedTestbed ? maxPagingTime : .seconds(120)
        return max(receivers.isEmpty ? .zero : ofCalls, alerts?.evaluator.pagingTime ?? .zero)
    }

    /// A watch can report a write before the step has got its response. That call still comes `after` the step.
    fileprivate func startOfCalls(after trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration {
        guard case .afterStep(let step) = trigger, !scenario.steps[step].takesTime else {
            return lastMomentOfCommand(before: trigger, at: now) ?? trigger.countingStart(at: now)
        }
        return timeline.steps.first { $0.step == step }?.at ?? now
    }

    /// Silence only counts if a call was possible, and had the time to arrive.
    ///
    /// - Parameter areAll: true if a call to any other host could be a page too.
    fileprivate func gapsOfCalls(to receivers: [ReceiverLog], areAll: Bool = false, in window: Window) -> [Gap] {
        guard !receivers.isEmpty else { return [] }

        let reasons = receivers.compactMap(\.lackOfCalls)
        let isUnused = reasons.count == receivers.count
        let encounters = programs?.encounters ?? []
        // The call that has not got through may have been the page.
        var gaps = encounters.filter { $0.limit == .outsideServer }.prefix(1).map {
            let advice = ". If that is your pager, give a receiver that host. Receivers take no e-mail"
            return Gap(.tooLow, $0, advice: advice, effect: isUnused || areAll ? .inconclusive : .warning)
        }

        let period = startedAt + window.start...startedAt + max(window.start, min(window.end, now))
        let down = receivers.first { receiver in
            guard let rejection = receiver.rejections.last(where: period.contains) else { return false }
            return !receiver.calls.contains { $0.at > rejection && $0.at < period.upperBound }
        }
        if let down {
            gaps.append(Gap(.passOfUpperLimit, "\(down.name) was down, and has rejected a call"))
        }
        if let error = programs?.watchScriptError {
            gaps += [
                Gap(.passOfUpperLimit, error, effect: .warning), Gap(.failureOfLowerLimit, error, effect: .explanation),
            ]
        }

        if isUnused {
            // Unlike a watch, a correct monitor need not call at its start.
            let advice = "; only an outage for which a page is due can test that path"
            let effect: Gap.Effect = programs?.haveMonitored == true ? .warning : .inconclusive
            gaps.append(Gap(.passOfUpperLimit, reasons[0] + advice, effect: effect))
        }
        let leftover = encounters.first { $0.limit == .leftoverFiles && $0.period?.overlaps(period) == true }
        let causes = [isUnused ? reasons[0] : nil, leftover?.text].compactMap { $0 }
        if !causes.isEmpty {
            gaps.append(Gap(.failureOfLowerLimit, causes.joined(separator: "; "), effect: .explanation))
        }

        let ends = timeline.faults.map { $0.to ?? Window.never } + timeline.steps.map(\.at)
        if scenario.declaresPrograms, !window.isStep, let last = ends.max(), last < window.end,
            window.end - last < maxPagingTime
        {
            let text = "the scenario ended \(ScenarioRun.time(window.end - last)) after its last step, so a page may "
            gaps.append(
                Gap(.passOfUpperLimit, LimitEncounter(.latePages, text + "be on its way").text, effect: .warning)
            )
        }
        return gaps
    }
}
