// SPDX-License-Identifier: MIT

import FakeConsul

/// A threshold, and the times at which a series must meet it.
struct Expectation {
    enum Mode: Equatable {
        /// `that` without `within`.
        case end
        case always, never
        case within(Duration)

        /// True if the condition may be false for a while.
        var mayBeFalse: Bool { self != .always && self != .never }
    }

    let mode: Mode
    let threshold: Threshold

    /// False if the threshold describes the violation.
    var hasToHold: Bool { mode != .never }
    var acceptsZero: Bool { accepts(0) }
    /// True if a high enough number violates it.
    var hasUpperLimit: Bool { threshold.unit != .text && !accepts(.infinity) }
    /// True if something has to happen to meet it, such as a page.
    var needsEvent: Bool { !acceptsZero && mode.mayBeFalse }
    var forbidsAnyEvent: Bool { acceptsZero && !accepts(1) }

    func accepts(_ number: Double) -> Bool {
        threshold.unit != .text && threshold.holds(for: number) == hasToHold
    }

    /// Returns true if a number violates it only by being too low.
    func needsMore(than number: Double?) -> Bool {
        guard let number, let bound = threshold.number else { return false }
        return !acceptsZero && !accepts(number) && number <= bound
    }

    /// Returns true if no value up to a maximum can violate it, as with `errors >= 0`.
    func isTrivial(upTo maximum: Double) -> Bool {
        guard let bound = threshold.number else { return false }
        return [0, bound, maximum].filter { $0 <= maximum }.allSatisfy(accepts)
    }

    /// The longest time that it permits for a recovery, an outage or a response; zero if it has no such limit.
    var timeLimit: Duration {
        if case .within(let limit) = mode {
            return limit
        }
        guard threshold.unit == .duration, let bound = threshold.number else { return .zero }
        return .nanoseconds(Int64(min(bound, Double(Scenario.durationRange.upperBound.nanoseconds))))
    }
}

/// The comparison of a condition, such as `< 5%`.
struct Threshold: Sendable {
    enum Unit: String {
        case count = "a number"
        case percent = "a percentage such as 5%"
        case perSecond = "a rate such as 10/s"
        case duration = "a duration such as 200ms"
        case text
    }

    enum Value: Sendable {
        /// Durations are in nanoseconds.
        case number(Double, Unit)
        case text(String)
    }

    let comparison: Condition.Comparison
    let bound: Value

    var unit: Unit { if case .number(_, let unit) = bound { unit } else { .text } }
    var number: Double? { if case .number(let number, _) = bound { number } else { nil } }

    func holds(for value: Double) -> Bool {
        if case .number(let bound, _) = bound { comparison.holds(value, bound) } else { false }
    }
}

extension Double {
    /// The number with at most two decimals.
    var short: String {
        let rounded = (self * 100).rounded() / 100
        return rounded == rounded.rounded() ? "\(Int(rounded))" : "\(rounded)"
    }
}
