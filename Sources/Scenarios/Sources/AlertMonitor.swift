// SPDX-License-Identifier: MIT

import FakeConsul

/// Prometheus rules for the conditions of a scenario. Only the command can read and evaluate them.
///
/// A *selector* is the subject of a condition, such as `NodeDown{node='c2'}`. An empty one selects all alerts.
package protocol AlertRules: Sendable {
    /// Throws if a selector is invalid, or fits none of the rules.
    func check(_ selector: String) throws(FakeConsulError)
    func makeEvaluator(for scenario: Scenario, on testbed: Testbed) throws(FakeConsulError) -> any AlertEvaluator
}

/// Scrapes the cluster of one run, and evaluates the rules.
package protocol AlertEvaluator: AnyObject {
    /// The time after which every rule has reacted to a change in the cluster.
    var reactionTime: Duration { get }
    /// The changes of the alerts' states so far.
    var events: [(at: Instant, text: String)] { get }

    /// Starts to scrape, and continues when the scenario can begin.
    ///
    /// - Parameter isHealthy: true to fill the rules' ranges first.
    func start(isHealthy: Bool, then resume: @escaping () -> Void)
    /// Evaluates the rules on all complete scrapes, and returns the time up to which the alerts are known.
    func update() throws(FakeConsulError) -> Instant
    /// Returns the times of the evaluations so far, in order, optionally only those after a time.
    func evaluationTimes(after time: Instant?) -> [Instant]
    /// Returns the names and labels of the selected alerts that are firing, or else pending, at a known time.
    func alerts(_ selector: String, firing: Bool, at time: Instant) -> [String]
    /// Returns the reason why the simulation can't decide a selected alert, which then doesn't count as firing.
    func gap(in selector: String) -> String?
    /// Returns the reason why none of the selected alerts could have fired.
    func obstacle(to selector: String) -> String?
    /// Returns the circumstances that can have kept some of them silent.
    func warnings(about selector: String, isMissing: Bool) -> [String]
}

/// Evaluates the rules of a run when their results are needed.
///
/// Each update starts promtool. So unless a trigger waits for an alert, the first one is at the end of the steps.
final class AlertMonitor {
    let evaluator: any AlertEvaluator
    /// The time up to which the alerts are known.
    private(set) var knownUntil = Instant(nanoseconds: 0)

    private unowned let run: RunningScenario
    private var isFollowing = false

    init(_ evaluator: any AlertEvaluator, in run: RunningScenario) {
        self.evaluator = evaluator
        self.run = run
    }

    /// Catches up with the run, and keeps up with it from now on.
    func follow() {
        guard !isFollowing else { return }

        isFollowing = true
        update()
    }

    private func update() {
        guard !run.isOver else { return }

        do {
            knownUntil = try evaluator.update()
            run.changed()
            run.after(.seconds(1)) { [self] in update() }
        } catch {
            run.abort(because: error.reason)
        }
    }
}
