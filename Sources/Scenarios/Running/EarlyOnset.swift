// SPDX-License-Identifier: MIT

import FakeConsul

/// The moment at which the condition in an `after` has become true between the setup and the scenario.
struct EarlyOnset {
    /// False if the setup has already met the condition, whatever has happened since.
    private(set) var isAfterSetup = false
    private(set) var setupEnd: Instant?
    private var first: Instant?
    private var isTrue = false

    /// True if the condition was true at some time, but is false again.
    var hasPassed: Bool { first != nil && !isTrue }

    mutating func record(isTrue: Bool, at time: Instant) {
        if setupEnd == nil {
            setupEnd = time
            isAfterSetup = !isTrue
        }
        self.isTrue = isTrue
        first = first ?? (isTrue ? time : nil)
    }

    /// Starts again with a condition's pages or alerts, which are only known once the scenario has begun.
    mutating func replay(_ pages: [Page], for condition: Condition, until origin: Instant) {
        guard let setupEnd else { return }

        self = EarlyOnset()
        let ends = condition.isCumulative ? [] : pages.map { ($0.until, -1) }
        let changes = [(setupEnd, 0)] + pages.map { ($0.at, 1) } + ends
        var count = 0
        for (time, change) in Dictionary(changes, uniquingKeysWith: +).sorted(by: <) where time < origin {
            count += change
            record(isTrue: condition.threshold.holds(for: Double(count)), at: time)
        }
    }

    /// Returns the time from which events count, on the scenario's clock. It is nil if the condition is false again,
    /// because the programs may only have passed through that state while they started.
    func start(before origin: Instant) -> Duration? {
        guard isTrue, let first else { return nil }

        // The event that has met a condition doesn't come after it.
        return min(first - origin + .nanoseconds(isAfterSetup ? 1 : 0), .zero)
    }
}
