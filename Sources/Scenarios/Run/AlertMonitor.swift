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
    /// Returns the names and labels of the selected alerts that are firing, or else pending, at a known time.
    func alerts(_ selector: String, firing: Bool, at time: Instant) -> [String]
    /// Returns the reason why the simulation can't decide a selected alert, which then doesn't count as firing.
    func gap(in selector: String) -> String?
    /// Returns the reason why none of the selected alerts could have fired.
    func obstacle(to selector: String) -> String?
    /// Returns the circumstances that can have kept some of them silent.
    func warnings(about selector: String, isMissing: Bool) -> [String]
}

/// Shows the state of the alerts to a run's expectations, second by second.
///
/// Each update starts promtool. So unless a trigger waits for an alert, the expectations get all seconds at the end of
/// the steps, as they would get the late samples of a probe.
final class AlertMonitor {
    let evaluator: any AlertEvaluator
    /// The time of the state that conditions see; negative before the first one.
    private(set) var sampleTime = Duration.seconds(-1)

    private unowned let run: RunningScenario
    private var isFollowing = false

    init(_ evaluator: any AlertEvaluator, in run: RunningScenario) {
        self.evaluator = evaluator
        self.run = run
    }

    /// - Parameter time: at most `sampleTime`, which is the default.
    func firingAlerts(for condition: Condition, at time: Duration? = nil) -> [String] {
        evaluator.alerts(condition.subject, firing: true, at: run.startedAt + (time ?? sampleTime))
    }

    func pendingAlerts(for condition: Condition, at time: Duration) -> [String] {
        evaluator.alerts(condition.subject, firing: false, at: run.startedAt + time)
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
            let known = try evaluator.update() - run.startedAt
            while sampleTime < known {
                sampleTime = min(sampleTime + .seconds(1), known)
                run.evaluate()
            }
            run.after(.seconds(1)) { [self] in update() }
        } catch {
            run.abort(because: error.reason)
        }
    }
}
