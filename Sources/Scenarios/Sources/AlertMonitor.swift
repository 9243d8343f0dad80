// SPDX-License-Identifier: MIT

import FakeConsul

/// Prometheus rules for the conditions of a scenario. Only the command can read and evaluate them.
///
/// A *selector* is the subject of a condition, such as `NodeDown{node='c2'}`. An empty one selects all alerts.
package protocol AlertRules: Sendable {
    /// Throws if a selector is invalid, or fits none of the rules.
    func check(_ selector: String) throws(FakeConsulError)
    /// Returns true if a rule selects this service by its name.
    func mentions(service: String) -> Bool
    func makeEvaluator(for scenario: Scenario, on testbed: Testbed) throws(FakeConsulError) -> any AlertEvaluator
}

/// Scrapes the cluster of one run, and evaluates the rules.
package protocol AlertEvaluator: AnyObject {
    /// The time after which every rule has reacted to a change in the cluster, and Alertmanager has sent its alert.
    var pagingTime: Duration { get }
    /// Selects at least the rules whose alerts can page.
    var pagingSelector: String { get }
    /// The messages that Alertmanager would have sent so far.
    var pages: [Page] { get }
    /// The changes of the alerts' states so far.
    var events: [(at: Instant, text: String)] { get }

    /// Starts to scrape, and continues when the scenario can begin.
    ///
    /// - Parameter hasFaults: returns true while a fault may have an effect. Unless it does now, the rules' ranges are
    ///   filled first.
    func start(hasFaults: @escaping () -> Bool, then resume: @escaping () -> Void)
    /// Evaluates the rules on all complete scrapes, and returns the time up to which the alerts are known.
    func update() throws(FakeConsulError) -> Instant
    /// Returns the times of the evaluations so far, in order, optionally only those after a time.
    func evaluationTimes(after time: Instant?) -> [Instant]
    /// Returns the names and labels of the selected alerts that are firing, or else pending, at a known time.
    func alerts(_ selector: String, firing: Bool, at time: Instant) -> [String]
    /// The same for the alerts that Prometheus would send with a severity that pages.
    func pagingAlerts(firing: Bool, at time: Instant) -> [String]
    /// Returns the reason why the simulation can't decide a selected alert, which then doesn't count as firing.
    func gap(in selector: String) -> String?
    /// Returns the reason why none of the selected alerts could have fired.
    func obstacle(to selector: String) -> String?
    /// Returns the circumstances that can have kept some of them silent.
    func warnings(about selector: String, isMissing: Bool) -> [String]
    /// Describes the alert that came closest to paging after a time.
    func nearMiss(since time: Instant) -> String?
    /// - Parameter origin: the time at which the scenario's clock has started.
    func summary(countingFrom origin: Instant) -> AlertSummary
}

/// A summary of Prometheus' alerts and targets in a run.
package struct AlertSummary: Sendable {
    /// The names of all alerts under test.
    package var names: [String] = []
    /// The names of the alerts that have fired.
    package var fired: Set<String> = []
    /// For the name of an alert, the reason why it may not work, or can't be tested.
    package var notes: [String: String] = [:]
    /// Each job with its targets, as lines for a report.
    package var targets: [String] = []
    /// The assumptions about Prometheus that can decide any result.
    package var assumptions: [String] = []
    /// The charts of an HTML report; empty if there is none.
    package var charts: [JSONValue] = []

    package init() {}
}

/// Evaluates the rules of a run when their results are needed.
///
/// Each update starts promtool. So unless a trigger waits for an alert, there are only those that a verdict needs.
final class AlertMonitor {
    let evaluator: any AlertEvaluator
    /// The time up to which the alerts are known.
    private(set) var knownUntil = Instant(nanoseconds: 0)

    private unowned let run: RunningScenario

    init(_ evaluator: any AlertEvaluator, in run: RunningScenario) {
        self.evaluator = evaluator
        self.run = run
    }

    /// Catches up with the run, and keeps up with it from now on.
    func follow() {
        guard !run.isOver else { return }

        update()
        run.changed()
        run.after(.seconds(1)) { [self] in follow() }
    }

    /// Catches up with the run.
    func update() {
        do {
            knownUntil = try evaluator.update()
        } catch {
            // The run may be in the middle of a decision.
            run.after(.zero) { [run] in run.abort(because: error.reason) }
        }
    }
}
