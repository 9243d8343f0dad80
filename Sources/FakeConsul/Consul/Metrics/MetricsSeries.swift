// SPDX-License-Identifier: MIT

/// One series of a counter or a summary. It has totals since the agent's start for Prometheus, and values of ten-second
/// intervals for JSON.
///
/// It is a class, so that an update needs only one lookup and mutates it in place.
final class MetricsSeries {
    /// The maximum number of samples kept to compute quantiles.
    static let windowCapacity = 256

    let key: MetricsKey
    /// A copy of `key.metric.typicalMilliseconds`.
    let typicalMilliseconds: Double
    private let isSummary: Bool
    var isAllowed: Bool
    private(set) var count = 0
    /// The part of `count` that is `PeriodicWork`.
    var periodicCount = 0
    private(set) var sum = 0.0
    private(set) var updated: Instant
    private var window: [(time: Instant, value: Double)] = []
    private var next = 0
    private var current = MetricsAggregate()
    private var previous = MetricsAggregate()
    private var interval: Int64 = 0

    init(_ key: MetricsKey, isAllowed: Bool, at now: Instant) {
        self.key = key
        typicalMilliseconds = key.metric.typicalMilliseconds
        isSummary = key.metric.kind == .summary
        self.isAllowed = isAllowed
        updated = now
    }

    /// - Parameter interval: The number of the interval that contains `now`. Periodic work can be in the past.
    func add(_ value: Double, times: Int = 1, at now: Instant, in interval: Int64) {
        if interval > self.interval || count == 0 {
            previous = interval == self.interval + 1 ? current : MetricsAggregate()
            current = MetricsAggregate()
            self.interval = interval
        }

        if interval == self.interval {
            current.add(value, times: times)
            current.updated = now
            updated = now
        } else if interval == self.interval - 1 {
            previous.add(value, times: times)
            previous.updated = now
        }

        count += times
        sum += value * Double(times)
        guard isSummary else { return }

        if window.count < Self.windowCapacity {
            window.append((now, value))
        } else {
            window[next] = (now, value)
        }

        next = (next + 1) % Self.windowCapacity
    }

    /// Returns the values of the newest interval or the one before it, or nil if there were none.
    func aggregate(of interval: Int64) -> MetricsAggregate? {
        let found: MetricsAggregate? =
            switch interval {
            case self.interval: current
            case self.interval - 1: previous
            default: nil
            }
        return found.flatMap { $0.count > 0 ? $0 : nil }
    }

    func samples(at now: Instant) -> [Double] {
        window.filter { now - $0.time <= Metrics.interval }.map(\.value).sorted()
    }
}

struct MetricsKey: FastHashable, Sendable {
    let metric: Metric
    /// The value for the wildcard in the metric's name, if there is one, followed by the label values.
    let values: [String]
    /// Computed once, because the key of a route is looked up with every request.
    let digest: UInt64

    init(_ metric: Metric, _ values: [String] = []) {
        self.metric = metric
        self.values = values
        var hash = FNV1a()
        for value in values {
            hash.add(value.utf8)
        }

        digest = hash.value &+ UInt64(metric.slot)
    }

    init(_ event: Metric.Event, _ values: [String] = []) {
        self.init(event.metric, values)
    }

    static func == (a: MetricsKey, b: MetricsKey) -> Bool {
        a.metric === b.metric && a.values == b.values
    }

    var name: String { hasWildcard ? metric.named(values.first ?? "") : metric.name }
    var names: [String] { metric.emitted(as: name) }
    var labelValues: ArraySlice<String> { hasWildcard ? values.dropFirst() : values[...] }
    var labels: Zip2Sequence<[String], ArraySlice<String>> { zip(metric.labels, labelValues) }
    private var hasWildcard: Bool { metric.name.utf8.contains(UInt8(ascii: "*")) }
}

/// The values of a counter or a summary over one interval (go-metrics' `AggregateSample`).
struct MetricsAggregate: Equatable, Sendable {
    private(set) var count = 0
    private(set) var sum = 0.0
    private var sumOfSquares = 0.0
    private(set) var minimum = 0.0
    private(set) var maximum = 0.0
    var updated = Instant(nanoseconds: 0)

    mutating func add(_ value: Double, times: Int = 1) {
        minimum = count == 0 ? value : min(minimum, value)
        maximum = count == 0 ? value : max(maximum, value)
        count += times
        sum += value * Double(times)
        sumOfSquares += value * value * Double(times)
    }

    var mean: Double { count == 0 ? 0 : sum / Double(count) }

    var standardDeviation: Double {
        guard count > 1 else { return 0 }
        let number = Double(count)
        let variance = (number * sumOfSquares - sum * sum) / (number * (number - 1))
        return variance <= 0 ? 0 : variance.squareRoot()
    }
}
