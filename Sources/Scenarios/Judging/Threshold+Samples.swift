// SPDX-License-Identifier: MIT

import FakeConsul

extension Expectation {
    func accepts(_ sample: Sample) -> Bool {
        threshold.holds(for: sample, forAll: hasToHold) == hasToHold
    }
}

extension Threshold {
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
