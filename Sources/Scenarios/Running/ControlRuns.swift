// SPDX-License-Identifier: MIT

import FakeConsul

/// An expectation about pages, with what a run has recorded for it.
struct PageCheck: Sendable {
    /// The expectation's index.
    let index: Int
    let condition: Condition
    let expectation: Expectation
    let window: Window
    /// The step in its `during` or `after`.
    let step: Int?
    /// See `RunningScenario.pagingTime`.
    let pagingTime: Duration
    /// The gaps that would concern the failure if a page were missing.
    let gapsOfMissingPage: [Gap]
    /// A limit that can cause a page, such as a server that the programs have needed, but that the simulation lacks.
    let otherCause: (text: String, effect: Gap.Effect)?
    /// See `RunningScenario.hasFaultySetup`.
    let hasFaultySetup: Bool
    /// The time from which the window only waits for late pages; nil if it doesn't.
    let waitStart: Duration?
    /// After the control run of an expected page, only those that its step has caused.
    var pages: [Page]

    /// The time by which an expected page is due.
    var deadline: Duration {
        if case .within(let limit) = expectation.mode { window.start + limit } else { window.end }
    }

    /// Returns true if both count alerts, both count pages, or both count the calls of one receiver.
    func hasSameDestination(as other: PageCheck) -> Bool {
        guard condition.measure == other.condition.measure else { return false }
        return condition.measure != .calls || condition.subject == other.condition.subject
    }

    /// What the pages must meet that its step has caused. Of an exact number, or of firing alerts, one is enough.
    var expectationOfOwnPages: Expectation {
        guard !condition.isCumulative || expectation.hasUpperLimit else { return expectation }
        return Expectation(
            mode: expectation.mode,
            threshold: Threshold(comparison: .atLeast, bound: .number(1, .count))
        )
    }

    /// Judges its window as if only some of its pages had come.
    fileprivate func judge(_ expectation: Expectation, countingOnly pages: [Page], in run: ScenarioRun) -> Judgement {
        // An alert that still fires counts from the start of the window.
        let start = window.countsFrom.map { run.startedAt + $0 }
        let events = pages.map { RequestEvent(at: max($0.at, min($0.until, start ?? $0.at)) - run.startedAt) }
        var series = Series(.events(events, .count), completeUntil: Window.never)
        series.isDelayed = true
        series.hasEnded = true
        return Judge.judge(expectation, series, in: window)
    }
}

/// Finds out which pages a step has caused, by repeating a run with the same seed but without that step.
final class ControlRuns: Sendable {
    typealias Perform = (Scenario) throws(FakeConsulError) -> ScenarioRun

    enum Kind {
        /// A page is due, and must not come without these steps.
        case cause(steps: [Int])
        /// A step must be silent, also after its end.
        case silence(step: Int)
    }

    /// The pages of a control run, on its scenario's clock.
    private struct Outcome {
        let pages: [Page]
        let startedAt: Instant
        /// The reason why they may be incomplete.
        let problem: String?
    }

    /// The outcomes by seed and scenario. The outages of `alerts test` share their control runs.
    private let outcomes = Locked<[String: Outcome]>([:])

    static let absence = LimitEncounter(.controlRuns, "no control run has checked which step a page belongs to").text
    private static let maxOutcomes = 100
    /// The same page may come this much later in a control run.
    private static let tolerance = Duration.seconds(30)

    /// Returns what a control run has to check before an expectation can pass; nil if there is nothing.
    static func kind(for check: PageCheck, in run: ScenarioRun) -> Kind? {
        guard run.problem == nil, run.checks[check.index].verdict.isPass else { return nil }

        let steps = run.scenario.steps
        // A step that only waits causes nothing, so its pages are those of the others.
        let step = check.step.flatMap { steps[$0].action.isWait ? nil : $0 }
        guard check.expectation.acceptsZero else {
            let all = steps.indices.filter { !steps[$0].action.isWait }
            let current = all.filter { run.isActive(step: $0, in: check.window.start..<check.deadline) }
            let causes = step.map { [$0] } ?? (current.isEmpty ? all : current)
            // An alert that still fires after a repair has an earlier cause.
            let isLeftOver = check.condition.measure == .alerts && step.map { steps[$0].action.isHeal } == true
            return causes.isEmpty || isLeftOver || !check.expectation.mode.mayBeFalse
                ? nil : .cause(steps: causes)
        }

        guard let step, check.window.isStep, !check.expectation.accepts(1), !isWithin(check.expectation.mode) else {
            return nil
        }
        // A receiver that is down only delays the pages of other steps.
        guard run.scenario.receiver(crashedBy: steps[step].action) == nil else { return nil }

        // During an outage, such an expectation only rules out one kind of message, which may be right afterwards.
        let isOutage = run.pageChecks.contains {
            $0.step == step && $0.window.isStep && !$0.expectation.acceptsZero && $0.hasSameDestination(as: check)
        }
        let end = check.window.end
        let isKnown =
            run.duration >= end + check.pagingTime && check.condition.measure == .calls
            && !check.pages.contains { $0.at - run.startedAt >= end }
        return isOutage || isKnown ? nil : .silence(step: step)
    }

    private static func isWithin(_ mode: Expectation.Mode) -> Bool {
        if case .within = mode { true } else { false }
    }

    /// Revises the run's expectations about pages.
    func check(_ run: inout ScenarioRun, performing perform: Perform) throws(FakeConsulError) {
        run.warnings.removeAll { $0 == Self.absence }
        for (position, check) in run.pageChecks.enumerated() {
            try discountHeartbeats(of: check, &run, perform)
            switch Self.kind(for: check, in: run) {
            case .cause(let steps)?: try checkCause(of: position, steps, &run, perform)
            case .silence(let step)?: try checkSilence(of: check, step, &run, perform)
            case nil: try checkUnwantedPages(of: check, &run, perform)
            }
        }
    }

    private func checkCause(
        of position: Int,
        _ steps: [Int],
        _ run: inout ScenarioRun,
        _ perform: Perform
    ) throws(FakeConsulError) {
        let check = run.pageChecks[position]
        let end = check.deadline

        let length = max(end, check.window.graceEnd.map { min($0, run.duration) } ?? end) + Self.tolerance
        guard try !isHeartbeat(check, in: run, for: length, perform) else { return }

        let control = try outcome(of: check, in: run, without: steps, for: length, perform)
        let name =
            "a control run without "
            + (steps.count > 1
                ? "the steps \(steps.prefix(5).map { "\($0 + 1)" }.joined(separator: ", "))"
                : run.scenario.name(ofStep: steps[0]))
        if let problem = control.problem {
            run.checks[check.index] = Judgement(.inconclusive("\(name) has no result: \(problem)"))
            return
        }

        let start = run.startedAt + (check.window.countsFrom ?? .zero)
        let own = check.pages.subtracting(control.pages, from: start)
        var result = check.judge(check.expectationOfOwnPages, countingOnly: own, in: run)

        run.pageChecks[position].pages = own
        if result.verdict.isPass {
            // The first page may have had another cause.
            if result.longest > run.checks[check.index].longest {
                result.warnings = run.checks[check.index].warnings
                run.checks[check.index] = result
            }
            if let page = own.first(where: \.isFreeText),
                let other = control.pages.first(where: { $0.isFreeText && $0.reportsProblem && $0.at >= start })
            {
                let text = "\(other.text) also comes in \(name), so check that \(page.text) is another message"
                run.checks[check.index].warnings.append(text)
                run.warnings.append(text)
            }
            return run.checks[check.index].note("not in " + name)
        }

        let page =
            check.pages.first { page in page.until >= start && !own.contains { $0.at == page.at } } ?? check.pages.last
        let mayBeHeartbeat =
            page?.isOpaque == true && run.scenario.receivers.contains { $0.name == page?.receiver && $0.pages }
        let mayBeOfSetup =
            check.hasFaultySetup || !run.scenario.given.isEmpty && page.map { $0.at < run.startedAt } == true
        let advice =
            (mayBeHeartbeat ? "; if that is a heartbeat, give its receiver pages = false" : "")
            + (mayBeOfSetup ? AlertDelay.givenAdvice : "")
        let isReworded = page?.isFreeText == true && !control.pages.contains { $0.name == page?.name }
        let reason =
            "\(page?.text ?? "the page") also comes in \(name)\(isReworded ? ", apart from its numbers and IDs" : "")"
            + advice
        result = Judgement(.failed(reason), at: result.failedAt ?? end)
        result.remark = reason
        // Another page may be missing only because of a limit.
        result.results.insert(.failureOfLowerLimit)
        result.apply(check.gapsOfMissingPage)
        run.checks[check.index] = result
    }

    /// Returns true if the calls reach no person, and also come without any step. They then need no cause.
    private func isHeartbeat(
        _ check: PageCheck,
        in run: ScenarioRun,
        for length: Duration,
        _ perform: Perform
    ) throws(FakeConsulError) -> Bool {
        guard run.scenario.reachesNoPerson(check.condition) else { return false }

        let control = try outcome(of: check, in: run, without: Array(run.scenario.steps.indices), for: length, perform)
        let start = check.window.countsFrom.map { run.startedAt + $0 }
        return control.pages.contains { call in start.map { call.at > $0 } ?? true }
    }

    /// Withdraws the verdict on a total if heartbeats have decided it while the run waited for late pages.
    private func discountHeartbeats(
        of check: PageCheck,
        _ run: inout ScenarioRun,
        _ perform: Perform
    ) throws(FakeConsulError) {
        guard let waitStart = check.waitStart, run.problem == nil, run.scenario.reachesNoPerson(check.condition),
            !check.expectation.isAboutAnyEvent
        else { return }

        let start = run.startedAt + waitStart
        let early = check.pages.filter { $0.at < start }
        func passes(with late: [Page]) -> Bool {
            check.judge(check.expectation, countingOnly: early + late, in: run).verdict.isPass
        }
        let isPass = run.checks[check.index].verdict.isPass
        guard early.count < check.pages.count, !isPass || !passes(with: []) else { return }

        let (steps, length) = (Array(run.scenario.steps.indices), run.duration + Self.tolerance)
        let control = try outcome(of: check, in: run, without: steps, for: length, perform)
        let late = check.pages.subtracting(control.pages, from: start)
        let text =
            "that includes \(counted(check.pages.count - early.count - late.count, "call")) after the scenario's end, "
            + "which also come without any step; set a duration"
        run.checks[check.index].apply([Gap(passes(with: late) ? .failure : .pass, LimitEncounter(.latePages, text))])
    }

    /// Withdraws or explains a failure if a limit of the simulation, and no step, may have caused its pages.
    private func checkUnwantedPages(
        of check: PageCheck,
        _ run: inout ScenarioRun,
        _ perform: Perform
    ) throws(FakeConsulError) {
        guard let cause = check.otherCause, check.expectation.acceptsZero, run.checks[check.index].verdict.isFailure
        else { return }

        let (steps, length) = (Array(run.scenario.steps.indices), run.duration + Self.tolerance)
        let control = try outcome(of: check, in: run, without: steps, for: length, perform)
        if check.pages.subtracting(control.pages, from: run.startedAt).isEmpty {
            let reason = "the page also comes without any step, and " + cause.text
            run.checks[check.index].apply([Gap(.failure, reason, effect: cause.effect)])
        }
    }

    private func checkSilence(
        of check: PageCheck,
        _ step: Int,
        _ run: inout ScenarioRun,
        _ perform: Perform
    ) throws(FakeConsulError) {
        let end = check.window.end
        let later = run.scenario.steps.indices.filter { other in
            let start = run.start(ofStep: other) ?? Window.never
            return start > end || start == end && !run.scenario.steps[other].action.isHeal
        }

        var control = try outcome(of: check, in: run, without: later, for: end + check.pagingTime, perform)
        var late = control.pages.filter { $0.reportsProblem && $0.at >= run.startedAt + end }
        var extra: Page?
        if !late.isEmpty, control.problem == nil {
            let length = end + check.pagingTime + Self.tolerance
            control = try outcome(of: check, in: run, without: later + [step], for: length, perform)
            let period = run.startedAt + end..<run.startedAt + end + check.pagingTime
            let others = control.pages.filter { period.contains($0.at) }
            let missing = others.subtracting(late, from: period.lowerBound)
            extra = late.filter { period.contains($0.at) }.firstAddition(to: others)
            late = late.subtracting(control.pages, from: period.lowerBound)
            late = run.scenario.reachesNoPerson(check.condition) ? late.withoutReplacement(of: missing) : late
        }

        if let problem = control.problem {
            run.checks[check.index] = Judgement(.inconclusive("a control run has no result: \(problem)"))
        } else if let page = late.first {
            let source = later.isEmpty ? "" : ", as a control run without the later steps shows"
            let delay = ScenarioRun.time(page.at - run.startedAt - end)
            let reason = "the step causes \(page.text), which arrives \(delay) after its end\(source)"
            run.checks[check.index] = Judgement(.failed(reason), at: page.at - run.startedAt)
        } else if let extra {
            let reason =
                "the step adds \(extra.text) after its end, which only differs from the usual calls in its numbers or "
                + "IDs; select the forbidden calls with containing"
            run.checks[check.index].apply([Gap(.pass, reason)])
        } else {
            run.checks[check.index].note("and for \(GoDuration.format(check.pagingTime)) after it in a control run")
        }
    }

    /// Performs a control run, and returns its pages with the times that they would have in the original run.
    private func outcome(
        of check: PageCheck,
        in run: ScenarioRun,
        without steps: [Int],
        for length: Duration,
        _ perform: Perform
    ) throws(FakeConsulError) -> (pages: [Page], problem: String?) {
        let scenario = run.control(without: steps, for: length, counting: check.condition)
        let key = "\(run.faults.schedule.assignment) \(scenario.source.flags) \(scenario.text)"
        var known = outcomes { $0[key] }
        if known == nil {
            let control = Result { () throws(FakeConsulError) in try perform(scenario) }
            let outcome =
                switch control {
                case .success(let control):
                    Outcome(
                        pages: control.pageChecks.first?.pages ?? [],
                        startedAt: control.startedAt,
                        problem: control.problem?.kind == .aborted ? control.problem?.reason : nil
                    )
                case .failure(let error): Outcome(pages: [], startedAt: run.startedAt, problem: error.reason)
                }
            outcomes { $0 = ($0.count < Self.maxOutcomes ? $0 : [:]).merging([key: outcome]) { $1 } }
            known = outcome
        }

        let shift = run.startedAt - (known?.startedAt ?? run.startedAt)
        let pages = (known?.pages ?? []).map { page in
            var page = page
            page.at = page.at + shift
            page.until = page.until == .latest ? .latest : page.until + shift
            return page
        }
        return (pages, known?.problem)
    }
}

extension ScenarioRun {
    fileprivate func start(ofStep step: Int) -> Duration? {
        timeline.steps.first { $0.step == step }?.at
    }

    /// Returns true if a step starts in a period, or if its fault reaches into it.
    fileprivate func isActive(step: Int, in period: Range<Duration>) -> Bool {
        timeline.steps.contains { $0.step == step && period.contains($0.at) }
            || timeline.faults.contains { fault in
                fault.step == step && fault.from < period.upperBound && fault.to.map { $0 > period.lowerBound } != false
            }
    }

    /// Returns the scenario without some steps. The others, and the loads, start at the same times as in this run.
    fileprivate func control(without omitted: [Int], for length: Duration, counting condition: Condition) -> Scenario {
        var control = scenario
        let healed = scenario.steps.compactMap { if case .heal(let name) = $0.action { name } else { nil } }
        // Equal scenarios share their run.
        let duration = Duration.seconds((length.components.seconds / 15 + 1) * 15)
        control.summary = ""
        control.isControlRun = true
        control.duration = duration
        // The rules keep their healthy period, so that the two runs have the same times.
        let others = scenario.hasRuleFiles && !scenario.needsRules(for: condition) ? ["alerts > 0"] : []
        control.expectations = ([condition.text] + others).map { Expect(never: $0) }

        for index in control.steps.indices {
            guard !omitted.contains(index), let start = start(ofStep: index), start < duration else {
                // The other steps keep their indexes, from which their random faults follow.
                let name = healed.contains(control.steps[index].name) ? control.steps[index].name : ""
                control.steps[index] = Step(named: name, at: .zero, .advance(.nanoseconds(1)))
                continue
            }
            control.steps[index].at = start
            control.steps[index].after = ""
            control.steps[index].wait = .zero
        }
        while control.steps.count > 1, control.steps.last?.action.isWait == true, control.steps.last?.name == "" {
            control.steps.removeLast()
        }

        for index in control.loads.indices where control.loads[index].at != nil || !control.loads[index].after.isEmpty {
            control.loads[index].at = min(max(.zero, timeline.loads[index] ?? duration), duration - .nanoseconds(1))
            control.loads[index].after = ""
        }
        return control
    }
}

extension Scenario {
    /// Returns true if a condition counts the calls of a receiver that doesn't page.
    func reachesNoPerson(_ condition: Condition) -> Bool {
        condition.measure == .calls && receivers.contains { $0.name == condition.subject && !$0.pages }
    }

    fileprivate func name(ofStep step: Int) -> String {
        steps[step].name.isEmpty ? "step \(step + 1)" : "the step " + GoQuote.quote(steps[step].name)
    }
}

extension Judgement {
    /// Adds words to the evidence of a pass.
    fileprivate mutating func note(_ text: String) {
        if case .passed(var evidence) = verdict {
            evidence.summary += ", " + text
            verdict = .passed(evidence)
        }
    }
}

extension Action {
    fileprivate var isHeal: Bool { if case .heal = self { true } else { false } }
}
