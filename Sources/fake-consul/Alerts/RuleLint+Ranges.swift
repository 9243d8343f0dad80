// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Checks the expressions that read a range of samples.
extension RuleLint {
    private static let needsTwoSamples: Set<String> = [
        "rate", "irate", "increase", "delta", "idelta", "deriv", "predict_linear", "changes", "resets",
    ]

    /// Returns a finding if a function compares the samples in a range that has at most one.
    func shortRange(in query: PromQL, of rule: RuleFile.Rule) -> String? {
        switch query.kind {
        case .number, .text, .selector:
            return nil
        case .binary(_, let left, let right):
            return shortRange(in: left, of: rule) ?? shortRange(in: right, of: rule)
        case .call(let name, let arguments):
            guard Self.needsTwoSamples.contains(name), let series = arguments.first,
                case .selector(let selector) = series.kind
            else {
                return arguments.compactMap { shortRange(in: $0, of: rule) }.first
            }

            let text = String(decoding: Array(rule.expression.utf8)[series.range], as: UTF8.self)
            let isSubquery = text.split(separator: "[").last?.contains(":") == true
            guard !isSubquery, let metric = selector.metric, recordedLabels(metric) == nil,
                metric == "up" || metric.hasPrefix("consul_"),
                let interval = scraping.jobs(for: selector).map(\.interval).min(), series.lookback <= interval
            else {
                return nil
            }
            return "\(name) needs two samples, but \(metric) is scraped every \(brief(interval)); "
                + "use a range of \(brief(interval * 4))"
        }
    }

    /// Returns a finding if an alert has a rate or an average in a label, so that it is a new alert at each evaluation.
    static func changingLabel(of rule: RuleFile.Rule) -> String? {
        guard rule.forDuration > .zero, rule.query.lookback > .zero, let label = rule.labelWithValue,
            let comparison = rule.comparison, comparison.sign != "=="
        else {
            return nil
        }
        return "the label \(label) has $value, so `for` restarts whenever the value changes; use an annotation"
    }
}
