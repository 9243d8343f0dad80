// SPDX-License-Identifier: MIT

import FakeConsul

/// Computes the end of a scenario without a `duration`. The run then behaves as if its file had that duration.
final class DefaultEnd {
    private unowned let run: RunningScenario
    /// The latest time at which a step, a deploy, a slow start or a fault of the setup has finished, or will.
    private var lastFinish: Instant
    private var longestExpiry = Duration.zero
    private var areStepsFinished = false

    /// The time that a program gets to page in virtual time.
    static let pagingTime = Duration.seconds(600)
    private static let pagingTimeInRealTime = Duration.seconds(120)
    private static let maxExpiry = Duration.seconds(300)
    /// A fault can block a deploy forever, and a program can keep restarting.
    private static let maxWaitForStarts = Duration.seconds(600)
    /// Reports show times with this precision.
    static let precision = Duration.milliseconds(100)

    init(of run: RunningScenario) {
        self.run = run
        lastFinish = run.testbed.now
    }

    /// Waits for a fault of the setup that ends after this time.
    func includeSetupFault(for time: Duration) {
        lastFinish = max(lastFinish, run.testbed.now + time)
    }

    /// Call it before each step, because that may destroy the sessions and the checks.
    func measureExpiry() {
        if run.end == nil {
            longestExpiry = max(longestExpiry, run.testbed.state.longestExpiry)
        }
    }

    func stepsHaveFinished() {
        guard !exchange(&areStepsFinished, with: true) else { return }

        measureExpiry()
        lastFinish = max(lastFinish, run.testbed.now)
        let deadline = max(lastFinish, run.programs?.endOfSlowStarts ?? lastFinish) + Self.maxWaitForStarts
        awaitStarts(until: deadline, wasBusy: false)
    }

    /// A deploy outlasts its step.
    private var isBusy: Bool {
        run.testbed.state.hasStartingInstance
            || run.timeline.faults.contains { span in
                if case .deploy? = span.state?.fault { span.to == nil } else { false }
            }
    }

    /// Sets the end once nothing has been starting for almost a minute. A replica may only restart after its step.
    private func awaitStarts(until deadline: Instant, wasBusy: Bool) {
        guard run.end == nil else { return }

        let (now, isBusy) = (run.testbed.now, isBusy)
        lastFinish = max(lastFinish, isBusy || wasBusy ? now : lastFinish, run.programs?.endOfSlowStarts ?? lastFinish)
        guard lastFinish < deadline else {
            run.warn("a deploy or a start had not finished ten minutes after the last step; set a duration")
            return setEnd()
        }
        guard now < lastFinish + Scenario.timeAfterSteps - .seconds(2) else { return setEnd() }

        run.after(isBusy ? Self.precision : .seconds(1)) { [self] in awaitStarts(until: deadline, wasBusy: isBusy) }
    }

    private func setEnd() {
        measureExpiry()
        if longestExpiry > Self.maxExpiry {
            let text =
                "a session or a check can take \(brief(longestExpiry)) to expire, but the default duration only allows "
                + "\(brief(Self.maxExpiry)) for that; set a duration"
            run.warn(LimitationEncounter(.longTTLs, text).text)
        }

        // The `at` of an outage's silence is that of its first step, which has passed.
        let timeLimit = run.scenario.isOutageTest ? .zero : run.resolved.longestTimeLimit
        let wait = max(timeLimit, min(longestExpiry, Self.maxExpiry), timeToPage)
        let end = lastFinish - run.startedAt + Scenario.timeAfterSteps + wait
        if end > Scenario.durationRange.upperBound {
            run.warn("the run ends early, because a scenario can last at most 168h; shorten its times")
        }
        run.setEnd(min(end.roundedDown(to: Self.precision), Scenario.durationRange.upperBound))
    }

    private var timeToPage: Duration {
        let ofPrograms = run.testbed is EmbeddedTestbed ? Self.pagingTime : Self.pagingTimeInRealTime
        return max(
            run.scenario.receivers.contains(where: \.pages) ? ofPrograms : .zero,
            run.alerts?.pagingTime ?? .zero
        )
    }
}

extension ResolvedScenario {
    /// The longest sum of an expectation's `at` and its time limit.
    fileprivate var longestTimeLimit: Duration {
        let times = zip(scenario.expectations, expectations).map { expect, expected -> Duration in
            if case .clientRules = expect.assertion {
                return RuleChecker.maxRecoveryTime
            }
            return (expect.at ?? .zero) + (expected?.expectation.timeLimit ?? .zero)
        }
        return times.max() ?? .zero
    }
}
