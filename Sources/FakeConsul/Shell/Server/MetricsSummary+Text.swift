// SPDX-License-Identifier: MIT

extension MetricsSummary {
    /// Returns the metrics as Consul prints them after the signal SIGUSR1: a line for each (go-metrics' `InmemSignal`).
    ///
    /// - Parameter processStart: the start of Go's monotonic clock, which is part of the times.
    package func lines(since processStart: Instant) -> [String] {
        let time = Timestamp.goString(nanoseconds: start.nanoseconds)
        func lines(_ kind: Character, _ key: MetricsKey, _ value: String) -> [String] {
            let naming = kind == "G" ? gaugeNaming : .plain
            return key.names.map(naming.apply).map { name in
                let flatName = MetricsLine.sanitize(([prefix, name] + key.labelValues).joined(separator: "."))
                return "[\(time)][\(kind)] '\(flatName)': \(value)"
            }
        }

        let gauges = gauges.flatMap { lines("G", $0.key, MetricsLine.fixed($0.value, digits: 3)) }
        let series = series.flatMap { key, values in
            lines(key.metric.kind == .counter ? "C" : "S", key, values.text(since: processStart))
        }
        return (gauges + series).sorted { $0.precedesInBytes($1) }
    }
}

extension MetricsAggregate {
    /// The text of go-metrics' `AggregateSample`.
    fileprivate func text(since processStart: Instant) -> String {
        var parts = ["Count: \(count)"]
        let numbers =
            standardDeviation == 0
            ? [("Sum", sum)]
            : [("Min", minimum), ("Mean", mean), ("Max", maximum), ("Stddev", standardDeviation), ("Sum", sum)]

        parts += numbers.map { "\($0): \(MetricsLine.fixed($1, digits: 3))" }
        let monotonic = MetricsLine.fixed(Double((updated - processStart).nanoseconds) / 1e9, digits: 9)
        parts.append("LastUpdated: \(Timestamp.goString(nanoseconds: updated.nanoseconds)) m=+\(monotonic)")
        return parts.joined(separator: " ")
    }
}
