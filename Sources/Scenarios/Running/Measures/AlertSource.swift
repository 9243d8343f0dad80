// SPDX-License-Identifier: MIT

import FakeConsul

/// The alerts that a selector matches, with a sample for each evaluation that changes them.
final class AlertSource: PagingSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks]

    private unowned let run: RunningScenario
    private let selector: String

    init(selecting selector: String, in run: RunningScenario) {
        self.run = run
        self.selector = selector
    }

    /// A page for each period in which a series has fired.
    var pages: [Page] { run.alerts?.firings(of: selector) ?? [] }
    var latest: Sample { Sample(count: pages.count { $0.until == .latest }) }
    var series: Series { Series(alerts: pages, in: run.timeSoFar) }

    /// Silence only counts if an alert was possible, and a missing alert only if the simulation could have caused it.
    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        guard let evaluator = run.alerts else { return [] }

        var gaps = evaluator.gap(in: selector).map { [Gap(.tooLow, $0)] } ?? []
        let awaitsNewAlert = if case .within = expectation.mode { true } else { false }
        if expectation.mode.mayBeFalse, !awaitsNewAlert, !expectation.acceptsZero,
            !run.scenario.hasFaultInSetup
        {
            gaps.append(Gap(.passWithoutChange, "the alert has fired from the start, so no step has caused it"))
        }

        if expectation.acceptsZero, let old = pages.first(where: { $0.at < run.startedAt }) {
            let advice = run.scenario.given.isEmpty ? "" : "; if a given block causes it, make that a step"
            let text = "\(old.name) was already firing at 0s, because the first scrape stands for the whole past"
            gaps.append(Gap(.failure, text + advice, effect: .explanation))
        }

        if let obstacle = evaluator.obstacle(to: selector) {
            return gaps + [Gap(.passOfUpperLimit, obstacle), Gap(.failureOfLowerLimit, obstacle, effect: .explanation)]
        }

        gaps += evaluator.warnings(about: selector, isMissing: false).map {
            Gap(.passOfUpperLimit, $0, effect: .warning)
        }
        gaps += evaluator.warnings(about: selector, isMissing: true).map {
            Gap(.failureOfLowerLimit, $0, effect: .warning)
        }

        let end = run.startedAt + window.end - .nanoseconds(1)
        if expectation.acceptsZero, let alert = evaluator.alerts(selector, firing: false, at: end).first {
            let text = "\(alert) was pending at \(tenths(window.end)), when the expected silence ended"
            gaps.append(Gap(.passOfUpperLimit, text, effect: .warning))
        }
        return gaps
    }
}
