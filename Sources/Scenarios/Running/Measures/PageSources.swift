// SPDX-License-Identifier: MIT

import FakeConsul

/// A source whose samples count pages, calls or alerts.
protocol PagingSource: SeriesSource {
    /// The pages so far, in order.
    var pages: [Page] { get }
}

/// The calls of a receiver.
final class CallSource: PagingSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks, .watches]

    private unowned let run: RunningScenario
    private let condition: Condition
    private let receiver: ReceiverLog?

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        self.condition = condition
        receiver = run.receivers.first { $0.name == condition.subject }
    }

    var pages: [Page] { receiver?.calls(for: condition) ?? [] }
    var latest: Sample { Sample(count: pages.count) }
    var series: Series { run.series(counting: pages.map(\.at)) }

    func record() {
        _ = run.hasRoom(forSamples: receiver?.calls.count ?? 0)
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let ofField = receiver?.lackOfField(in: condition).map {
            [Gap(.passOfUpperLimit, $0), Gap(.failureOfLowerLimit, $0, effect: .explanation)]
        }
        return (ofField ?? []) + run.gapsOfCalls(to: receiver.map { [$0] } ?? [], in: window)
            + warningOfEarlyPass(of: expectation, in: window)
    }

    /// A count of calls has no control run, which would notice that a call has come before all steps.
    private func warningOfEarlyPass(of expectation: Expectation, in window: Window) -> [Gap] {
        let count = pages.count { $0.at < run.startedAt && window.counts($0.at - run.startedAt) }
        guard !run.scenario.steps.allSatisfy(\.action.isWait),
            !expectation.acceptsZero, !expectation.hasUpperLimit, expectation.accepts(Double(count))
        else { return [] }

        let text =
            "\(condition.text) was already true before the scenario, so it says nothing about the steps; to leave "
            + #"the earlier calls out, start the expectation with at = "0s" or after a step"#
        return [Gap(.pass, text, effect: .warning)]
    }
}

/// Everything that would reach a person: the alerts that Alertmanager would send, and the calls that report a problem.
final class PageSource: PagingSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks, .watches]

    private unowned let run: RunningScenario
    private let receivers: [ReceiverLog]

    init(in run: RunningScenario) {
        self.run = run
        receivers = run.receivers.filter(\.receiver.pages)
    }

    var pages: [Page] {
        let all = (run.alerts?.pages ?? []) + receivers.flatMap(\.calls.reportingProblems.certain)
        return all.sorted { $0.at < $1.at }
    }

    var latest: Sample { Sample(count: pages.count) }
    var series: Series { run.series(counting: pages.map(\.at)) }

    func record() {
        _ = run.hasRoom(forSamples: receivers.reduce(0) { $0 + $1.calls.count })
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let ofCalls =
            run.gapsOfCalls(to: receivers, areAll: true, in: window)
            + gapsOfAmbiguousCalls(for: expectation, in: window) + remarksOnCalls(for: expectation, in: window)
        guard let evaluator = run.alerts else { return ofCalls }

        let nearMiss = evaluator.nearMiss(since: run.startedAt + window.start).map {
            [Gap(.failureOfLowerLimit, $0, effect: .explanation)]
        }
        let ofAlertRules = AlertSource(selecting: evaluator.pagingSelector, in: run).gaps(for: expectation, in: window)
        return (nearMiss ?? []) + ofAlertRules + ofCalls + warningsOfUnsentAlerts(of: evaluator, in: window)
    }

    private func gapsOfAmbiguousCalls(for expectation: Expectation, in window: Window) -> [Gap] {
        let end = expectation.hasUpperLimit ? window.end : window.deadline(of: expectation)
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
        let isInWindow = { [run] (call: Page) in window.counts(call.at - run.startedAt) }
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

    /// The scenario can end while Alertmanager still holds a page back.
    private func warningsOfUnsentAlerts(of evaluator: any AlertEvaluator, in window: Window) -> [Gap] {
        guard window.end == window.scenarioEnd else { return [] }

        let sent = evaluator.pages
        return [true, false].compactMap { isFiring in
            let alerts = evaluator.pagingAlerts(firing: isFiring, at: run.startedAt + window.end - .nanoseconds(1))
            return alerts.first { alert in !sent.contains { $0.reports(anyOf: [alert]) } }.map {
                let text = "\($0) was \(isFiring ? "firing" : "pending") at the end, so a page may be on its way"
                return Gap(.passOfUpperLimit, text + "; set a longer duration", effect: .warning)
            }
        }
    }
}

extension RunningScenario {
    /// Silence only counts if a call was possible, and had the time to arrive.
    ///
    /// - Parameter areAll: true if a call to any other host could be a page too.
    fileprivate func gapsOfCalls(to receivers: [ReceiverLog], areAll: Bool = false, in window: Window) -> [Gap] {
        guard !receivers.isEmpty else { return [] }

        let reasons = receivers.compactMap(\.lackOfCalls)
        let isUnused = reasons.count == receivers.count
        let encounters = programs?.encounters ?? []
        // The call that has not got through may have been the page.
        var gaps = encounters.filter { $0.limitation == .outsideServer }.prefix(1).map {
            let advice =
                ". If that is your pager, give a receiver that host. If Prometheus scrapes it, pass -prometheus"
            return Gap(.tooLow, $0, advice: advice, effect: isUnused || areAll ? .inconclusive : .warning)
        }

        let unselected = unselectedCalls.first { call in
            window.counts(call.at - startedAt) && (areAll || receivers.contains { $0.receiver.host == call.receiver })
        }
        if let unselected {
            let advice = "correct their containing or fields, or add a last receiver for the host's other calls"
            gaps.append(Gap(.tooLow, "\(unselected.text) matches none of that host's receivers; " + advice))
        }

        let period = startedAt + window.start...startedAt + window.end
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
            gaps.append(Gap(.failureOfLowerLimit, reasons[0], effect: .explanation))
        }

        let ends = timeline.faults.map { $0.to ?? now } + timeline.steps.map(\.at)
        if scenario.declaresPrograms, receivers.contains(where: \.receiver.pages), window.end == window.scenarioEnd,
            let last = ends.max(), last < window.end, window.end - last < DefaultEnd.pagingTime
        {
            let text = "the scenario ended \(tenths(window.end - last)) after its last step, so a page may "
            gaps.append(
                Gap(.passOfUpperLimit, LimitationEncounter(.latePages, text + "be on its way").text, effect: .warning)
            )
        }
        return gaps
    }

    /// A control run can't leave out the setup, and the time of the setup's pages means nothing.
    func lackOfStep(for expected: ResolvedScenario.ExpectedCondition) -> [Gap] {
        guard expected.condition.measure == .pages, expected.expectation.needsEvent, !scenario.given.isEmpty,
            scenario.steps.allSatisfy(\.action.isWait), programs?.command == nil, faultFilter == nil
        else { return [] }

        let text = "no step causes it, and a control run can't leave out a given block; make the cause a step"
        return [Gap(.all, LimitationEncounter(.controlRuns, text))]
    }
}
