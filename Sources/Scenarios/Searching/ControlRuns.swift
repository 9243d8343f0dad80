// SPDX-License-Identifier: MIT

import FakeConsul

/// Repeats runs with the same seed but without some steps, to find out what happens without them.
final class ControlRuns: Sendable {
    typealias Perform = (Scenario) throws(FakeConsulError) -> FinishedRun

    /// What a control run has recorded.
    private struct Result {
        var pages: [Page] = []
        var startedAt = Instant(nanoseconds: 0)
        var counterSlopes: [String: Double] = [:]
        /// The reason why it has not reached its end.
        var problem: String?

        init(of control: Scenario, _ perform: Perform) {
            do {
                let run = try perform(control)
                pages = run.pages[0] ?? []
                startedAt = run.startedAt
                counterSlopes = run.counterSlopes
                problem = run.problem?.reason
            } catch {
                problem = error.reason
            }
        }
    }

    /// The results by seed and scenario. The outages of `alerts test` share their control runs.
    private let results = Locked<[String: Locked<Result?>]>([:])

    private static let maxResults = 100

    /// Returns the slopes that the counters have without any step; empty if the scenario's rules don't need them.
    func counterSlopes(of scenario: Scenario, seed: UInt64, performing perform: Perform) -> [String: Double] {
        guard let duration = scenario.alertRules?.timeToMeasureSlopes else { return [:] }

        var control = scenario.control(for: duration)
        control.steps = []
        control.loads.removeAll { $0.at != nil || !$0.after.isEmpty }
        return result(of: control, with: "\(seed)", perform).counterSlopes
    }

    /// Removes the expected pages that also come without their step from a run's history.
    func subtractPages(from run: inout FinishedRun, performing perform: Perform) {
        for index in run.resolved.expectations.indices {
            guard let expected = run.pageExpectation(at: index) else { continue }

            if let causes = run.causes(of: expected) {
                subtractPages(of: expected, causedBy: causes, from: &run, perform)
            } else if expected.expectation.acceptsZero {
                checkOutsideServer(for: expected, in: &run, perform)
            }
        }
    }

    private func subtractPages(
        of expected: PageExpectation,
        causedBy steps: [Int],
        from run: inout FinishedRun,
        _ perform: Perform
    ) {
        let name = "a control run without " + run.scenario.name(ofSteps: steps)
        let control = pages(for: expected, in: run, without: steps, perform)
        if let problem = control.problem {
            return run.history.add([Gap(.all, "\(name) has no result: \(problem)")], to: expected.index)
        }
        guard case .series(var series)? = run.history.observations[expected.index] else { return }

        let start = run.startedAt + (expected.window.countsFrom ?? .zero)
        let own = expected.pages.subtracting(control.pages, from: start)
        let deadline = run.startedAt + expected.window.deadline(of: expected.expectation)
        // Of an exact number, or of the alerts that are firing, the step only has to cause one.
        let isOneEnough = expected.expectation.hasUpperLimit || !expected.condition.isCumulative
        if !isOneEnough || !own.contains(where: { $0.at <= deadline }) {
            let time = run.startedAt..<run.startedAt + run.history.end
            series.samples = Series(own, areAlerts: !expected.condition.isCumulative, in: time).samples
        }

        let removed = expected.pages.filter { page in
            page.until >= start && page.at <= deadline && !own.contains { $0.at == page.at && $0.name == page.name }
        }
        let early = expected.pages.last { $0.at < start && expected.window.countsFrom == nil }
        if let page = removed.first ?? early {
            let reason = run.scenario.explain(page, thatAlsoComesIn: name, as: control.pages)
            series.gaps.insert(Gap(.failureOfLowerLimit, reason, effect: .explanation), at: 0)
        }
        if let page = own.first(where: \.isFreeText),
            let other = control.pages.first(where: { $0.isFreeText && $0.reportsProblem && $0.at >= start })
        {
            let text = "\(other.text) also comes in \(name), so check that \(page.text) is another message"
            series.gaps.append(Gap(.pass, text, effect: .warning))
        }

        series.evidenceNote = "not in " + name
        run.history.observations[expected.index] = .series(series)
        run.pages[expected.index] = own
    }

    /// A monitor may page because it can't reach a server that the simulation lacks, whatever the steps do.
    private func checkOutsideServer(for expected: PageExpectation, in run: inout FinishedRun, _ perform: Perform) {
        guard let limit = run.remarks.first(where: { $0.hasSuffix(Limit.outsideServer.mention) }) else { return }

        let control = pages(for: expected, in: run, without: Array(run.scenario.steps.indices), perform)
        if expected.pages.subtracting(control.pages, from: run.startedAt).isEmpty {
            run.history.add([Gap(.failure, "the page also comes without any step, and " + limit)], to: expected.index)
        }
    }

    /// Performs a control run, and returns its pages with the times that they would have in the original run.
    private func pages(
        for expected: PageExpectation,
        in run: FinishedRun,
        without steps: [Int],
        _ perform: Perform
    ) -> (pages: [Page], problem: String?) {
        var control = run.control(without: steps)
        control.expectations = [Expect(never: expected.condition.text)]

        let result = result(of: control, with: run.faults.schedule.assignment, perform)
        let shift = run.startedAt - result.startedAt
        let pages = result.pages.map { page in
            var page = page
            page.at = page.at + shift
            page.until = page.until == .latest ? .latest : page.until + shift
            return page
        }
        return (pages, result.problem)
    }

    /// - Parameter settings: a description of the seed and the faults with which `perform` runs it.
    private func result(of control: Scenario, with settings: String, _ perform: Perform) -> Result {
        let key = "\(settings) \(control.source.flags) \(control.text)"
        let shared = results { results in
            results = results.count < Self.maxResults ? results : [:]
            let shared = results[key] ?? Locked(nil)
            results[key] = shared
            return shared
        }
        // A second thread waits for the result, and doesn't repeat the run.
        return shared { known in
            let result = known ?? Result(of: control, perform)
            known = result
            return result
        }
    }
}

/// An expectation about pages, with what a run has recorded for it.
private struct PageExpectation {
    let index: Int
    let condition: Condition
    let expectation: Expectation
    let period: Period
    let window: Window
    let pages: [Page]
}

extension FinishedRun {
    /// Returns nil unless the expectation counts pages, and the run has some that a control run could remove.
    fileprivate func pageExpectation(at index: Int) -> PageExpectation? {
        let period = resolved.period(of: index)
        guard problem == nil, let expected = resolved.expectations[index], scenario.countsPages(expected.condition),
            let window = Window(period, in: history), let pages = pages[index],
            pages.contains(where: { page in window.countsFrom.map { page.until >= startedAt + $0 } ?? true })
        else { return nil }

        // The judge already knows that an alert which has fired from the start has another cause.
        let isOld = { (page: Page) in page.at < startedAt && page.until == .latest }
        guard expected.condition.isCumulative || scenario.hasFaultInSetup || !pages.allSatisfy(isOld) else {
            return nil
        }

        return PageExpectation(
            index: index,
            condition: expected.condition,
            expectation: expected.expectation,
            period: period,
            window: window,
            pages: pages
        )
    }

    /// Returns the steps without which an expected page must not come; nil if no page is expected of a step.
    fileprivate func causes(of expected: PageExpectation) -> [Int]? {
        guard expected.expectation.needsEvent else { return nil }

        // A step that only waits causes nothing, so its pages are those of the others.
        let all = scenario.steps.indices.filter { !scenario.steps[$0].action.isWait }
        if let step = expected.period.step, all.contains(step) {
            // An alert that still fires after a repair has an earlier cause.
            let isLeftOver = expected.condition.measure == .alerts && scenario.steps[step].action.healedStep != nil
            return isLeftOver ? nil : [step]
        }

        let period = expected.window.start..<expected.window.deadline(of: expected.expectation)
        let current = all.filter { isActive(step: $0, in: period) }
        return [current, all].first { !$0.isEmpty }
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
        let warning = LimitEncounter(.controlRuns, "no control run has checked which step a page belongs to").text
        var run = run
        for index in run.resolved.expectations.indices where run.pageExpectation(at: index).flatMap(run.causes) != nil {
            run.history.add([Gap(.pass, warning, effect: .warning)], to: index)
        }
        self.init(run)
    }
}

extension Scenario {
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

    /// Says why a page doesn't count, with the likely cures.
    fileprivate func explain(_ page: Page, thatAlsoComesIn controlRun: String, as others: [Page]) -> String {
        let isReworded = page.isFreeText && !others.contains { $0.name == page.name }
        return "\(page.text) also comes in \(controlRun)" + (isReworded ? ", apart from its numbers and IDs" : "")
            + (page.isOpaque ? "; if that is a heartbeat, give its receiver pages = false" : "")
            + (given.isEmpty ? "" : "; if a given block causes it, make that a step")
    }
}
