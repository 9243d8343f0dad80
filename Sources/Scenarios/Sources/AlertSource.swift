// SPDX-License-Identifier: MIT

import FakeConsul

/// The alerts that a selector matches, with a sample for each evaluation that changes them.
final class AlertSource: PagingSource {
    let inputs: Limit.Inputs = [.programs, .healthChecks]

    private unowned let run: RunningScenario
    private let selector: String
    private var samples: [Sample] = []
    private var lastEvaluation: Instant?
    /// The gap that was known when the samples were taken. Its alerts don't count as firing.
    private var knownGap: String?

    init(selecting selector: String, in run: RunningScenario) {
        self.run = run
        self.selector = selector
    }

    /// A page for each period in which a series has fired.
    var pages: [Page] {
        guard case .episodes(let samples) = series.samples else { return [] }

        var pages: [Page] = []
        for sample in samples.dropFirst() {
            let time = run.startedAt + sample.at
            for index in pages.indices
            where pages[index].until == .latest && !sample.members.contains(pages[index].name) {
                pages[index].until = time
            }
            for name in sample.members where !pages.contains(where: { $0.until == .latest && $0.name == name }) {
                pages.append(Page(at: time, name: name, series: [name]))
                pages[pages.count - 1].until = .latest
            }
        }
        return pages
    }

    var series: Series {
        guard let alerts = run.alerts, run.hasBegun else { return Series(.episodes([]), completeUntil: .zero) }

        let gap = alerts.evaluator.gap(in: selector)
        if exchange(&knownGap, with: gap) != gap || samples.isEmpty {
            samples = [Sample(at: .zero - Window.never, number: 0)]
            lastEvaluation = nil
        }

        for time in alerts.evaluator.evaluationTimes(after: lastEvaluation) where time <= alerts.knownUntil {
            let firing = alerts.evaluator.alerts(selector, firing: true, at: time)
            lastEvaluation = time
            guard firing != samples.last?.members else { continue }

            let detail = firing.prefix(3).joined(separator: ", ")
            samples.append(
                Sample(at: time - run.startedAt, number: Double(firing.count), members: firing, detail: detail)
            )
        }

        var series = Series(.episodes(samples), completeUntil: alerts.knownUntil - run.startedAt)
        series.isDelayed = true
        return series
    }

    /// The trigger may be another alert of the same evaluation, which the run notices up to a second later.
    func countingStart(after trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration {
        trigger.condition == nil ? now : now - .seconds(1)
    }

    /// Silence only counts if an alert was possible, and a missing alert only if the simulation could have caused it.
    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        guard let alerts = run.alerts else { return [] }

        let evaluator = alerts.evaluator
        var gaps = evaluator.gap(in: selector).map { [Gap(.tooLow, $0)] } ?? []
        let awaitsNewAlert = if case .within = expectation.mode { true } else { false }
        if expectation.mode.mayBeFalse, !awaitsNewAlert, !expectation.acceptsZero,
            !run.scenario.given.contains(where: \.action.isFault)
        {
            gaps.append(Gap(.passWithoutChange, "the alert has fired from the start, so no step has caused it"))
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

        let end = min(run.startedAt + min(window.end, run.now), alerts.knownUntil)
        if expectation.acceptsZero, let alert = evaluator.alerts(selector, firing: false, at: end).first {
            let text =
                "\(alert) was pending at \(ScenarioRun.time(end - run.startedAt)), when the expected silence ended"
            gaps.append(Gap(.passOfUpperLimit, text, effect: .warning))
        }
        return gaps
    }
}
