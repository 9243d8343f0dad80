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
    var forbidsAnyEvent: Bool { acceptsZero && !accepts(1) }
    /// True if a total only has to be zero, or only has to be more than that.
    var isAboutAnyEvent: Bool { forbidsAnyEvent || !acceptsZero && accepts(1) && !hasUpperLimit }

    func accepts(_ number: Double) -> Bool {
        threshold.unit != .text && threshold.holds(for: number) == hasToHold
    }

    func accepts(_ sample: Sample) -> Bool {
        threshold.holds(for: sample, forAll: hasToHold) == hasToHold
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

    /// The time after a window's end for which the final healing waits while the expectation is undecided.
    var timeToDecide: Duration {
        if case .within(let limit) = mode {
            return limit + Self.recoveryTime
        }
        guard threshold.unit == .duration, let bound = threshold.number else { return Self.recoveryTime }
        return .nanoseconds(Int64(min(bound, Double(Scenario.durationRange.upperBound.nanoseconds) / 2)))
            + Self.recoveryTime
    }

    /// The time in which a cluster gets over a fault that it tolerates, such as the loss of its leader.
    static let recoveryTime = Duration.seconds(60)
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

    /// - Parameter forAll: true if all texts must meet it, and false if one is enough.
    func holds(for sample: Sample, forAll: Bool = true) -> Bool {
        if let number = sample.number {
            return holds(for: number)
        }
        return decidingText(of: sample, forAll: forAll).map(holds) ?? false
    }

    /// `=` and `!=` compare texts, because the versions 1.1 and 1.10 differ. An order with a number needs a number.
    private func holds(for text: Sample.Text) -> Bool {
        guard case .text(let bound) = bound, case .text(let value) = text.value else {
            return text.value == .absent && comparison == .unequal
        }
        guard comparison != .equal, comparison != .unequal, let limit = Double(bound) else {
            return comparison.holds(value, bound)
        }
        return Double(value.filter { $0 != " " }).map { comparison.holds($0, limit) } ?? false
    }

    private func decidingText(of sample: Sample, forAll: Bool) -> Sample.Text? {
        sample.texts.first { holds(for: $0) != forAll } ?? sample.texts.first
    }

    /// Returns a sample's value as a report shows it, such as `12%`.
    func label(of sample: Sample, forAll: Bool = true) -> String {
        guard let number = sample.number, sample.label == nil else {
            return decidingText(of: sample, forAll: forAll)?.label ?? sample.label ?? "no value"
        }

        return switch unit {
        case .percent: number.short + "%"
        case .perSecond: number.short + "/s"
        case .duration: GoDuration.format(.milliseconds(Duration.nanoseconds(Int64(number)).milliseconds))
        case .count, .text: number.short
        }
    }

    /// Returns the value with the replicas or the error behind it: `got 2: worker-1, worker-2`.
    func explanation(of sample: Sample, forAll: Bool = true) -> String {
        let detail = decidingText(of: sample, forAll: forAll)?.detail ?? sample.detail
        return "got " + label(of: sample, forAll: forAll) + (detail.isEmpty ? "" : ": " + detail)
    }
}

extension Double {
    /// The number with at most two decimals.
    var short: String {
        let rounded = (self * 100).rounded() / 100
        return rounded == rounded.rounded() ? "\(Int(rounded))" : "\(rounded)"
    }
}
