// SPDX-License-Identifier: MIT

import FakeConsul

/// The pages, counters and activities of a run without some steps. Times count from its start.
struct ControlRun: Sendable {
    private(set) var pages: [(at: Duration, page: Page)] = []
    private(set) var end = Duration.zero
    private(set) var counterSlopes: [String: Double] = [:]
    /// What the programs are doing at the end; nil if the run has had a fault, or has not reached its end.
    private(set) var activitiesWithoutFaults: Set<ClientActivity>?
    /// The reason why it has not reached its end.
    private(set) var problem: String?

    /// - Parameter run: a run whose first expectation, if it has any, is about pages.
    init(_ run: FinishedRun) {
        pages = (run.pages[0] ?? []).map { ($0.at - run.startedAt, $0) }
        end = run.history.end
        counterSlopes = run.counterSlopes
        problem = run.problem?.reason
        if problem == nil, let results = run.ruleResults, !results.hasHadFaults {
            activitiesWithoutFaults = results.activities
        }
    }

    fileprivate init(of control: Scenario, _ perform: ControlRuns.Perform) {
        do {
            self.init(try perform(control))
        } catch {
            self.init(problem: error.reason)
        }
    }

    private init(problem: String) {
        self.problem = problem
    }
}

/// Repeats runs with the same seed but without some steps, to find out what happens without them.
final class ControlRuns: Sendable {
    typealias Perform = (Scenario) throws(FakeConsulError) -> FinishedRun

    /// The results by seed and scenario. Expectations and runs share the control runs that are equal.
    private let results = Locked<[String: Locked<ControlRun?>]>([:])

    private static let maxResults = 100

    /// Returns the slopes that the counters have without any step; empty if the scenario's rules don't need them.
    func counterSlopes(of scenario: Scenario, seed: UInt64, performing perform: Perform) -> [String: Double] {
        guard let duration = scenario.alertRules?.timeToMeasureSlopes else { return [:] }

        var control = scenario.control(for: duration)
        control.steps = []
        control.loads.removeAll { $0.at != nil || !$0.after.isEmpty }
        return result(of: control, with: "\(seed)", perform).counterSlopes
    }

    /// Returns what a run's programs go on doing without its faults; nil unless that can change `rules = true`.
    func activities(withoutFaultsOf run: FinishedRun, performing perform: Perform) -> Set<ClientActivity>? {
        let scenario = run.scenario
        let faults = scenario.steps.indices.filter { scenario.steps[$0].action.isFault }
        guard scenario.expectsClientRules, !faults.isEmpty || scenario.hasFaultInSetup, run.problem == nil,
            let own = run.ruleResults
        else { return nil }

        let findings = own.findings.filter { !scenario.exceptedClientRules.contains($0.rule.name) }
        guard !findings.contains(where: { $0.severity == .violation }) else { return nil }

        var control = run.control(without: faults)
        control.given.removeAll(where: \.action.isFault)
        let activities = result(of: control, with: "\(run.seed)", perform).activitiesWithoutFaults
        return findings.isEmpty && activities?.isSubset(of: own.activities) == true ? nil : activities
    }

    /// Removes the pages that also come without their steps from a run's history.
    ///
    /// - Parameter healthy: the same run without any step, if it is known. It saves a control run if it is long enough.
    func subtractPages(from run: inout FinishedRun, healthy: ControlRun? = nil, performing perform: Perform) {
        func control(without steps: [Int], in run: FinishedRun) -> ControlRun {
            if let healthy, steps == run.scenario.stepsWithEffect, healthy.end >= run.history.end {
                return healthy
            }
            var control = run.control(without: steps)
            control.expectations = [Expect(never: "pages > 0")]
            return result(of: control, with: run.faults.schedule.assignment, perform)
        }

        for index in run.resolved.expectations.indices {
            guard let expected = run.pageExpectation(at: index) else { continue }

            if let steps = run.causes(of: expected) {
                run.subtract(control(without: steps, in: run), without: steps, from: expected)
            } else if expected.expectation.acceptsZero,
                let limitation = run.remarks.first(where: { $0.hasSuffix(Limitation.outsideServer.mention) }),
                run.scenario.stepsWithEffect.isEmpty
                    || !control(without: run.scenario.stepsWithEffect, in: run).pages.isEmpty
            {
                // A monitor may page because it can't reach a server that the simulation lacks.
                run.history.add([Gap(.failure, "a page comes without any step, and " + limitation)], to: index)
            }
        }
    }

    /// - Parameter settings: a description of the seed and the faults with which `perform` runs it.
    private func result(of control: Scenario, with settings: String, _ perform: Perform) -> ControlRun {
        let key = "\(settings) \(control.source.flags) \(control.text)"
        let shared = results { results in
            results = results.count < Self.maxResults ? results : [:]
            let shared = results[key] ?? Locked(nil)
            results[key] = shared
            return shared
        }
        // A second thread waits for the result, and doesn't repeat the run.
        return shared { known in
            let result = known ?? ControlRun(of: control, perform)
            known = result
            return result
        }
    }
}

/// An expectation about pages, with what a run has recorded for it.
private struct PageExpectation {
    let index: Int
    let expectation: Expectation
    let period: Period
    let window: Window
    let pages: [Page]
}

extension FinishedRun {
    /// Returns nil unless the expectation counts pages, and the run has some that a control run could remove.
    fileprivate func pageExpectation(at index: Int) -> PageExpectation? {
        let period = resolved.period(of: index)
        guard problem == nil, let expected = resolved.expectations[index], expected.condition.measure == .pages,
            let window = Window(period, in: history), let pages = pages[index],
            pages.contains(where: { page in window.countsFrom.map { page.at >= startedAt + $0 } ?? true })
        else { return nil }

        return PageExpectation(
            index: index,
            expectation: expected.expectation,
            period: period,
            window: window,
            pages: pages
        )
    }

    /// Returns the steps without which a page must not come in order to count; nil if every page counts.
    fileprivate func causes(of expected: PageExpectation) -> [Int]? {
        let all = scenario.stepsWithEffect
        guard !all.isEmpty else { return nil }
        guard expected.expectation.needsEvent else {
            // A silence of the whole scenario is also about the healthy cluster.
            return if case .whole = expected.period { nil } else { all }
        }

        // A step that only waits causes nothing, so its pages are those of the others.
        if let step = expected.period.step, all.contains(step) {
            return [step]
        }

        let period = expected.window.start..<expected.window.deadline(of: expected.expectation)
        let current = all.filter { isActive(step: $0, in: period) }
        return current.isEmpty ? all : current
    }

    /// Removes the pages whose alerts a control run has too.
    fileprivate mutating func subtract(_ control: ControlRun, without steps: [Int], from expected: PageExpectation) {
        let name = "a control run without " + scenario.name(ofSteps: steps)
        if let problem = control.problem {
            return history.add([Gap(.all, "\(name) has no result: \(problem)")], to: expected.index)
        }
        guard case .series(var series)? = history.observations[expected.index] else { return }

        let start = expected.window.countsFrom
        let current = control.pages.filter { $0.at >= start ?? $0.at }.map(\.page)
        if let page = current.first(where: \.subjects.isEmpty) {
            let text =
                "\(page.text) also comes in \(name), and has no labels that tell it from other pages; say which calls "
                + "are pages, with a receiver that has pages = false for the others. It can select them with containing"
            // The count may be too high.
            let ofLowerLimit: Gap.Results = expected.expectation.acceptsZero ? [] : .pass
            let results = ofLowerLimit.union(expected.expectation.hasUpperLimit ? .failure : [])
            return history.add([Gap(results, text)], to: expected.index)
        }

        // An earlier step can have caused the same alert, which has resolved since.
        let others = steps == scenario.stepsWithEffect ? control.pages.map(\.page) : current
        let known = Set(others.flatMap(\.subjects))
        let isKnown = { (page: Page) in !page.subjects.isEmpty && page.subjects.isSubset(of: known) }
        let own = expected.pages.filter { !isKnown($0) }
        series.samples = Series(counting: own.map { $0.at - startedAt }).samples

        if let page = expected.pages.first(where: { isKnown($0) && expected.window.counts($0.at - startedAt) }) {
            let advice = scenario.given.isEmpty ? "" : "; if a given block causes it, make that a step"
            let text = "\(page.text) also comes in \(name)"
            // A failure only shows its first explanation, and this page may have nothing to do with the step.
            let other = series.gaps.first { $0.effect == .explanation && $0.results.contains(.failureOfLowerLimit) }
            let explanation = (other.map { $0.reason + "; " } ?? "") + text + advice
            series.gaps.insert(Gap(.failureOfLowerLimit, explanation, effect: .explanation), at: 0)
            series.gaps.append(Gap(.passOfUpperLimit, text + ", so it doesn't count", effect: .warning))
        }

        series.evidenceNote = "not in " + name
        history.observations[expected.index] = .series(series)
        pages[expected.index] = own
    }

    /// Returns true if a step starts in a period, or if its fault reaches into it.
    private func isActive(step: Int, in period: Range<Duration>) -> Bool {
        history.steps[step].starts.contains(where: period.contains)
            || timeline.faults.contains { fault in
                fault.step == step && fault.from < period.upperBound && fault.to.map { $0 > period.lowerBound } != false
            }
    }

    /// Returns the scenario without some steps. It has the same end as this run, and the other steps the same times.
    fileprivate func control(without omitted: [Int]) -> Scenario {
        var control = scenario.control(for: history.end)
        let healed = scenario.steps.compactMap(\.action.healedStep)
        for index in control.steps.indices {
            guard !omitted.contains(index), let start = history.steps[index].starts.first else {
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
            control.loads[index].at = timeline.loads[index] ?? history.end
            control.loads[index].after = ""
        }
        return control
    }
}

extension ScenarioRun {
    /// Judges a run that can't be repeated, because the user's own code takes part in it.
    init(withoutControlRuns run: FinishedRun) {
        let warning = LimitationEncounter(.controlRuns, "no control run has checked which step a page belongs to").text
        var run = run
        for index in run.resolved.expectations.indices where run.pageExpectation(at: index).flatMap(run.causes) != nil {
            let needsPage = run.resolved.expectations[index]?.expectation.needsEvent == true
            run.history.add([Gap(needsPage ? .pass : .failure, warning, effect: .warning)], to: index)
        }
        self.init(run)
    }
}

extension Scenario {
    /// The indexes of the steps that do more than wait.
    fileprivate var stepsWithEffect: [Int] { steps.indices.filter { !steps[$0].action.isWait } }

    /// Returns a copy without expectations. Equal copies share their run.
    fileprivate func control(for duration: Duration) -> Scenario {
        var control = self
        control.summary = ""
        control.isControlRun = true
        control.duration = duration
        control.expectations = []
        return control
    }

    fileprivate func name(ofSteps indexes: [Int]) -> String {
        guard indexes.count == 1, let index = indexes.first else {
            return "the steps " + indexes.prefix(5).map { "\($0 + 1)" }.joined(separator: ", ")
        }
        return steps[index].name.isEmpty ? "step \(index + 1)" : "the step " + GoQuote.quote(steps[index].name)
    }
}
