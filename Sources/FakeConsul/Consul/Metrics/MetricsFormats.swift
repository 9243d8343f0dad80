// SPDX-License-Identifier: MIT

/// The way in which the host's name affects the names of gauges.
enum GaugeNaming: Equatable {
    case plain
    case host(String)
    /// go-metrics' DogStatsD sink removes the host's name from an array that it shares with the later sinks. They see
    /// the last part of the name twice.
    case repeatedSuffix

    func apply(to name: String) -> String {
        switch self {
        case .plain: name
        case .host(let host): "\(host).\(name)"
        case .repeatedSuffix: "\(name).\(name.split(separator: ".").last ?? "")"
        }
    }
}

/// Metrics in the text format of Prometheus 0.0.4.
struct MetricsPrometheus {
    static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    private let prefix: String
    private var families: [String: Family] = [:]

    private struct Family {
        let kind: Metric.Kind
        let help: String
        var lines: [[String]: (labels: [Label], lines: [Line])] = [:]
    }

    init(prefix: String = "consul") {
        self.prefix = Self.flat(prefix)
    }

    /// The exposition text, sorted by name. Series without labels come first.
    var text: String {
        var text = ""
        for name in families.keys.sorted(by: { $0.precedesInBytes($1) }) {
            guard let family = families[name] else { continue }

            text += "# HELP \(name) \(family.help)\n# TYPE \(name) \(family.kind.rawValue)\n"
            let ordered = family.lines.sorted { a, b in
                a.key.count == b.key.count
                    ? a.key.lexicographicallyPrecedes(b.key) { $0.precedesInBytes($1) }
                    : a.key.count < b.key.count
            }

            for (_, series) in ordered {
                for line in series.lines {
                    text += Self.text(name + line.suffix, series.labels + line.labels, line.value)
                }
            }
        }

        return text
    }

    /// Returns the labels and the value of each line with this name, in no particular order.
    func samples(named name: String) -> [(labels: [Label], value: Double)] {
        families.flatMap { familyName, family in
            family.lines.values.flatMap { labels, lines in
                lines.filter { familyName + $0.suffix == name }.map { (labels + $0.labels, $0.value) }
            }
        }
    }

    /// Adds the zero-valued series that Consul declares at startup. Most have no labels.
    mutating func declare(_ metric: Metric, labels: [String] = []) {
        let names =
            metric.initialWildcardValues.isEmpty ? [metric.name] : metric.initialWildcardValues.map { metric.named($0) }
        for name in names {
            let lines = metric.kind == .summary ? Self.summary([], sum: 0, count: 0) : [("", [], 0)]
            for name in metric.emitted(as: name) {
                put(metric, name, Array(zip(metric.labels, labels)), lines)
            }
        }
    }

    /// - Parameter samples: The samples of the last ten seconds, sorted.
    mutating func add(_ series: MetricsSeries, samples: [Double]) {
        let key = series.key
        let lines =
            key.metric.kind == .summary
            ? Self.summary(samples, sum: series.sum, count: series.count)
            : [("", [], series.sum)]

        for name in key.names {
            put(key.metric, name, Array(key.labels), lines)
        }
    }

    mutating func add(_ reading: GaugeReading, of metric: Metric, naming: GaugeNaming) {
        let key = MetricsKey(metric, reading.values)
        let labels = key.labels.sorted { $0.0 < $1.0 }
        for name in key.names {
            put(metric, naming.apply(to: name), labels, [("", [], reading.value)])
        }
    }

    mutating func add(process readings: [GaugeReading], of metric: Metric) {
        let lines = readings.map { reading -> Line in
            if let suffix = reading.values.first, suffix.hasPrefix("_") {
                return (suffix, [], reading.value)
            }
            return ("", Array(zip(metric.labels, reading.values)), reading.value)
        }

        put(metric.name, metric.kind, metric.help, [], lines)
    }

    typealias Label = (name: String, value: String)
    /// A line of a series. Summaries have several, which differ in the suffix of their name or in an additional label.
    typealias Line = (suffix: String, labels: [Label], value: Double)

    private mutating func put(_ metric: Metric, _ name: String, _ labels: [Label], _ lines: [Line]) {
        put(prefix + "_" + Self.flat(name), metric.kind, metric.help, labels, lines)
    }

    /// Adds a series, replacing an earlier one with the same labels.
    mutating func put(
        _ name: String,
        _ kind: Metric.Kind,
        _ help: String,
        _ labels: [Label],
        _ lines: [Line]
    ) {
        families[name, default: Family(kind: kind, help: help)].lines[labels.map(\.value)] = (labels, lines)
    }

    private static func summary(_ samples: [Double], sum: Double, count: Int) -> [Line] {
        [("0.5", 50), ("0.9", 90), ("0.99", 99)].map { quantile, percentile in
            let value = samples.isEmpty ? .nan : samples[min(samples.count - 1, samples.count * percentile / 100)]
            return ("", [("quantile", quantile)], value)
        } + [("_sum", [], sum), ("_count", [], Double(count))]
    }

    private static func text(_ name: String, _ labels: [Label], _ value: Double) -> String {
        var text = name
        var separator = "{"
        for label in labels {
            text += separator + flat(label.name) + "=\"" + escaped(label.value) + "\""
            separator = ","
        }

        // Most values are small counts, for which the general formatter is slow.
        let isCount = value.sign == .plus && value < 100_000 && value == value.rounded()
        text += labels.isEmpty ? " " : "} "
        return text + (isCount ? String(Int(value)) : GoFloat.format(value)) + "\n"
    }

    /// Replaces characters that a name must not contain with underscores, as go-metrics does.
    package static func flat(_ name: String) -> String {
        String(decoding: name.utf8.map { separators.contains($0) ? UInt8(ascii: "_") : $0 }, as: UTF8.self)
    }

    private static let separators = " .=-/".utf8

    private static func escaped(_ value: String) -> String {
        guard value.utf8.contains(where: { $0 == UInt8(ascii: "\\") || $0 == UInt8(ascii: "\"") || $0 == 0x0a }) else {
            return value
        }

        var text = ""
        for character in value.unicodeScalars {
            switch character {
            case "\\": text += "\\\\"
            case "\"": text += "\\\""
            case "\n": text += "\\n"
            default: text.unicodeScalars.append(character)
            }
        }

        return text
    }
}

/// One interval of an agent's metrics, as `/v1/agent/metrics` shows it.
package struct MetricsSummary: JSONWritable {
    var start: Instant
    var prefix = "consul"
    var gaugeNaming = GaugeNaming.plain
    var gauges: [(key: MetricsKey, value: Double)] = []
    var series: [(key: MetricsKey, values: MetricsAggregate)] = []
    /// True if a value was NaN at the end of the interval, which JSON cannot represent.
    var hasNaN = false

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Timestamp", Timestamp.goString(nanoseconds: start.nanoseconds))
            write("Gauges", gauges, to: &json) { json, name, value in
                json.member("Name", "\(prefix).\(gaugeNaming.apply(to: name))")
                json.member("Value", value)
            }

            json.array("Points") { _ in }
            write("Counters", series.filter { $0.key.metric.kind == .counter }, to: &json, write)
            write("Samples", series.filter { $0.key.metric.kind == .summary }, to: &json, write)
        }
    }

    /// Writes the entries in Consul's order: by name, then by labels.
    private func write<Value>(
        _ member: StaticString,
        _ all: [(key: MetricsKey, Value)],
        to json: inout JSONWriter,
        _ write: (inout JSONWriter, String, Value) -> Void
    ) {
        let entries = all.flatMap { key, value in
            key.names.map { name in
                (name: name, flat: key.labels.reduce(name) { "\($0);\($1.0)=\($1.1)" }, key: key, value: value)
            }
        }

        json.array(member) { json in
            for entry in entries.sorted(by: { $0.flat.precedesInBytes($1.flat) }) {
                json.object { json in
                    write(&json, entry.name, entry.value)
                    json.member("Labels", StringMap(entry.key.labels.map { (key: $0, value: $1) }))
                }
            }
        }
    }

    private func write(_ json: inout JSONWriter, _ name: String, _ aggregate: MetricsAggregate) {
        json.member("Name", "\(prefix).\(name)")
        json.member("Count", aggregate.count)
        json.member("Rate", aggregate.sum / 10)
        json.member("Sum", aggregate.sum)
        json.member("Min", aggregate.minimum)
        json.member("Max", aggregate.maximum)
        json.member("Mean", aggregate.mean)
        json.member("Stddev", aggregate.standardDeviation)
    }
}
