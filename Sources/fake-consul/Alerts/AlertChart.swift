// SPDX-License-Identifier: MIT

import FakeConsul

/// The chart of an alert in `report.html`: the value that it compares, its states, and its pages.
struct AlertChart {
    let rule: RuleFile.Rule
    let period: ClosedRange<Instant>
    var pending: [Range<Instant>] = []
    var firing: [Range<Instant>] = []
    var pages: [Instant] = []
    /// The compared values. Their times count from `sampleOrigin`.
    var samples: [Promtool.Sample] = []
    var sampleOrigin = Instant(nanoseconds: 0)

    static let maxCount = 50
    static let maxPoints = 200
    private static let maxCurves = 12

    /// - Parameter start: the time at which the scenario's clock has started.
    func json(countingFrom start: Instant) -> JSONValue {
        let seconds = { (time: Instant) in JSONValue.seconds(min(time, period.upperBound) - start) }
        let spans = { (times: [Range<Instant>]) in
            JSONValue.array(times.unique.map { .array([seconds($0.lowerBound), seconds($0.upperBound)]) })
        }
        return [
            "alert": .string(rule.name),
            "expression": .string(rule.expression),
            "threshold": rule.comparison.flatMap { Self.json($0.number) } ?? .null,
            "from": seconds(period.lowerBound),
            "to": seconds(period.upperBound),
            "pending": spans(pending),
            "firing": spans(firing),
            "pages": .array(pages.map(seconds)),
            "curves": curves(seconds),
        ]
    }

    private func curves(_ seconds: (Instant) -> JSONValue) -> JSONValue {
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
                    Self.json(sample.value).map { JSONValue.array([seconds(sampleOrigin + sample.time), $0]) }
                }
                return ["labels": .string(name), "points": .array(points)]
            }
        )
    }

    private static func json(_ number: Double) -> JSONValue? {
        number.isFinite ? .number(String(number)) : nil
    }
}
