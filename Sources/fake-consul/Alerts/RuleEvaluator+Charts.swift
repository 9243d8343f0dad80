// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension RuleEvaluator {
    /// Returns the charts of the first alerts.
    func charts() -> [AlertChart] {
        let pages = pages
        return groups.flatMap { group in
            let alerts = rules.alerts.prefix(AlertChart.maxCount).filter { group.rules.contains($0.number) }
            let samples = values(of: alerts, in: group)
            return alerts.map { alert in
                let own = periods.filter { $0.alert.rule == alert.number }
                let series = Set(own.map(\.alert.text))
                return AlertChart(
                    rule: alert.rule,
                    period: min(time(ofEvaluation: 0, in: group), knownUntil)...knownUntil,
                    pending: own.filter { !$0.alert.isFiring }.map(\.time),
                    firing: own.filter(\.alert.isFiring).map(\.time),
                    pages: pages.filter { $0.reports(anyOf: series) }.map(\.at),
                    samples: samples.filter { $0.expression == alert.rule.comparison?.query },
                    sampleOrigin: origin + group.queryOffset
                )
            }
        }
    }

    /// Without these, a chart has less detail but is still correct.
    private func values(of alerts: [LoadedAlertRules.Alert], in group: Group) -> [Promtool.Sample] {
        let step = group.evaluations.count / AlertChart.maxPoints + 1
        let times = stride(from: 0, to: group.evaluations.count, by: step).map { group.interval * (group.skipped + $0) }
        let expressions = alerts.compactMap { $0.rule.comparison?.query }.unique
        let queries = times.flatMap { time in expressions.map { ($0, time) } }
        return (try? Promtool.evaluate(queries, rules, on: log, every: group.interval)) ?? []
    }
}
