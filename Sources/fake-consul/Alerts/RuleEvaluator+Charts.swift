// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension RuleEvaluator {
    private static let maxCharts = 50
    private static let maxCurves = 12
    private static let maxPoints = 200

    /// Returns a chart of each alert for `report.html`: the value that it compares, its states, and its pages.
    ///
    /// - Parameter start: the time at which the scenario's clock has started.
    func charts(countingFrom start: Instant) -> [JSONValue] {
        let (periods, pages) = (periods, pages)
        let seconds = { [knownUntil] (time: Instant) in JSONValue.seconds(min(time, knownUntil) - start) }
        return groups.flatMap { group in
            let alerts = rules.alerts.prefix(Self.maxCharts).filter { group.rules.contains($0.number) }
            let samples = values(of: alerts, in: group)
            return alerts.map { alert -> JSONValue in
                let own = periods.filter { $0.alert.rule == alert.number }
                let spans = { (isFiring: Bool) in
                    let times = own.filter { $0.alert.isFiring == isFiring }.map(\.time).unique
                    return JSONValue.array(times.map { .array([seconds($0.lowerBound), seconds($0.upperBound)]) })
                }
                let series = Set(own.map(\.alert.text))
                return [
                    "alert": .string(alert.rule.name),
                    "expression": .string(alert.rule.expression),
                    "threshold": alert.rule.comparison.flatMap { Self.json($0.number) } ?? .null,
                    "from": seconds(time(ofEvaluation: 0, in: group)),
                    "to": seconds(knownUntil),
                    "pending": spans(false),
                    "firing": spans(true),
                    "pages": .array(pages.filter { $0.reports(anyOf: series) }.map { seconds($0.at) }),
                    "curves": curves(of: samples.filter { $0.expression == alert.rule.comparison?.query }, seconds),
                ]
            }
        }
    }

    /// Without these, a chart has less detail but is still correct.
    private func values(of alerts: [LoadedRules.Alert], in group: Group) -> [Promtool.Sample] {
        let step = group.evaluations.count / Self.maxPoints + 1
        let times = stride(from: 0, to: group.evaluations.count, by: step).map { group.interval * (group.skipped + $0) }
        let expressions = alerts.compactMap { $0.rule.comparison?.query }.unique
        let queries = times.flatMap { time in expressions.map { ($0, time) } }
        return (try? Promtool.evaluate(queries, rules.file, on: log, every: group.interval)) ?? []
    }

    private func curves(of samples: [Promtool.Sample], _ seconds: (Instant) -> JSONValue) -> JSONValue {
        let series = Dictionary(grouping: samples) { sample in
            let labels = sample.labels.filter { $0.name != "__name__" && $0.name != "job" }
            return labels.map { "\($0.name)=\($0.value)" }.joined(separator: " ")
        }
        // The series that change are the interesting ones.
        let ranked = series.map { (name: $0, samples: $1, isFlat: Set($1.map(\.value)).count == 1) }
            .sorted { ($0.isFlat ? 1 : 0, $0.name) < ($1.isFlat ? 1 : 0, $1.name) }
        return .array(
            ranked.prefix(Self.maxCurves).map { name, samples, _ in
                let points = samples.compactMap { sample in
                    Self.json(sample.value).map { JSONValue.array([seconds(origin + sample.time), $0]) }
                }
                return ["labels": .string(name), "points": .array(points)]
            }
        )
    }

    private static func json(_ number: Double) -> JSONValue? {
        number.isFinite ? .number(String(number)) : nil
    }
}
