// SPDX-License-Identifier: MIT

import FakeConsul

extension History {
    /// Collects the history of a run whose scenario has ended. It lacks the results of the user's commands.
    init(of run: RunningScenario) {
        let resolved = run.resolved
        self.init(
            end: run.end ?? run.now,
            ending: run.ending,
            steps: run.steps.times,
            firstElection: run.timeline.elections.first?.at
        )
        for condition in resolved.expectationStarts.compactMap(\.condition) {
            triggers[condition.text] = run.sources[condition].series
        }

        let limitations = LimitationLog(run)
        for index in resolved.expectations.indices {
            // The alerts are only evaluated at the end, which an aborted run has not reached.
            let needsAlertRules =
                resolved.expectations[index].map { run.scenario.needsAlertRules(for: $0.condition) } ?? false
            guard let window = Window(resolved.period(of: index), in: self), ending != .abort || !needsAlertRules else {
                continue
            }
            observations[index] = run.observation(for: index, in: window, limitations)
        }
    }

    /// Adds the gaps that the rules of a real Prometheus cause in the counts of pages and calls.
    mutating func addGaps(of alerts: AlertSummary, in run: RunningScenario) {
        for case (let index, let expected?) in run.resolved.expectations.enumerated() {
            guard let source = run.sources[expected.condition] as? any PagingSource,
                let window = Window(run.resolved.period(of: index), in: self)
            else { continue }

            let pages = source.pages.filter { window.counts($0.at - run.startedAt) }
            add(alerts.gaps(of: expected.condition, expected.expectation, pages: pages), to: index)
        }
    }
}

extension RunningScenario {
    fileprivate func observation(
        for index: Int,
        in window: Window,
        _ limitations: LimitationLog
    ) -> History.Observation? {
        switch scenario.expectations[index].assertion {
        case .that, .always, .never:
            return resolved.expectations[index].map { .series(series(for: $0, in: window, limitations)) }
        case .journal(let match, let expectation):
            // The journal has its own judge, which the Swift API and the control API share.
            let verdict = testbed.journal.verify(JournalCheck(restrict(match, to: window), expectation)).verdict
            return .outcome(limitations.outcome(verdict, at: window.end, dependingOn: [.programs, .requests]))
        case .clientRules(let exceptions):
            return programs?.checkClientRules(without: exceptions, limitations).map(History.Observation.outcome)
        case .command:
            return nil
        }
    }

    private func series(
        for expected: ResolvedScenario.ExpectedCondition,
        in window: Window,
        _ limitations: LimitationLog
    ) -> Series {
        let source = sources[expected.condition]
        let own = source.gaps(for: expected.expectation, in: window)
        let ofLimitations = limitations.gaps(for: source.inputs, in: window)

        var series = source.series
        // The first gap is shown, and a source of pages knows the cure for a limitation.
        series.gaps = source is any PagingSource ? lackOfStep(for: expected) + own + ofLimitations : ofLimitations + own
        return series
    }
}
