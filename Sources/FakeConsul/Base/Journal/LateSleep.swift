// SPDX-License-Identifier: MIT

/// A real sleep of a test's task, such as `Task.sleep`, that has lasted beyond its deadline in virtual time.
struct LateSleep: Sendable {
    let duration: Duration
    /// True if the task has not inherited the test's virtual clock.
    let isDetached: Bool
    /// The virtual time at which it would have ended.
    var deadline: Instant
    /// The latest virtual time at which the task was still sleeping.
    var end: Instant
    var isPending = true

    var isSignificant: Bool { end - deadline > SkippedTime.negligible }

    /// Explains why a check of a period is inconclusive; nil if the task has missed no skipped time in it.
    func gap(in skippedTime: SkippedTime, since: Instant?, until: Instant?) -> String? {
        let start = max(deadline, since ?? deadline)
        guard let missed = skippedTime.summary(from: start, to: min(end, until ?? end)) else { return nil }

        // The duration is measured a moment after the task has computed its deadline.
        let length = GoDuration.format(.milliseconds(duration.milliseconds))
        let cure =
            isDetached
            ? "Task.detached doesn't inherit the clock, so start that task with Task { }, or let it sleep on consul.clock"
            : "Use clock: .virtual, or let that task sleep on consul.clock"
        return "\(skippedTime.summary(since: since, until: until) ?? missed), and a real Task.sleep of \(length) would "
            + "have ended in that time. \(cure)"
    }
}
