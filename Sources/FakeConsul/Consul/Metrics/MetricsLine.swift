// SPDX-License-Identifier: MIT

/// A new value of a series.
struct MetricsEvent: Sendable {
    let key: MetricsKey
    let value: Double
    /// The number of equal values that this one stands for.
    var times = 1
}

/// Formats the values of one series for a collector, like the sinks of go-metrics.
struct MetricsLine {
    enum Format {
        /// `consul.api.http.GET:1.5|ms`, with the values of labels at the end of the name. Statsite gets the same.
        case statsd(GaugeNaming)
        /// `consul.api.http:1.5|ms|#method:GET`
        case dogstatsd(tags: [String])
    }

    private let kind: Metric.Kind
    private let format: Format
    /// A series may also have a deprecated name.
    private let names: [String]
    private let tags: String

    /// - Parameter prefix: `telemetry.metrics_prefix`
    init(_ key: MetricsKey, prefix: String, format: Format) {
        kind = key.metric.kind
        self.format = format

        switch format {
        case .statsd(let naming):
            let ownNames = kind == .gauge ? key.names.map(naming.apply) : key.names
            names = ownNames.map { Self.sanitize(([prefix, $0] + key.labelValues).joined(separator: ".")) }
            tags = ""
        case .dogstatsd(let common):
            let all = common + key.labels.map { $1.isEmpty ? $0 : "\($0):\(Self.sanitize($1))" }
            names = key.names.map { Self.sanitize("\(prefix).\($0)") }
            tags = all.isEmpty ? "" : "|#" + all.joined(separator: ",")
        }
    }

    /// Returns a line for each name. A repeated value is sent as a sum, or with a sample rate.
    func text(_ value: Double, times: Int = 1) -> String {
        let sum = value * Double(times)
        let measurement =
            switch (kind, format) {
            case (.counter, .statsd): Self.fixed(sum) + "|c"
            case (.counter, .dogstatsd): "\(Int(max(-9e15, min(9e15, sum.isNaN ? 0 : sum))))|c"
            case (.gauge, .statsd): Self.fixed(value) + "|g"
            case (.gauge, .dogstatsd): GoFloat.format(value) + "|g"
            case (.summary, _): Self.fixed(value) + "|ms" + Self.sampleRate(times)
            }
        return names.reduce("") { "\($0)\($1):\(measurement)\(tags)\n" }
    }

    /// The rate is rounded down, because collectors truncate its reciprocal.
    private static func sampleRate(_ times: Int) -> String {
        times == 1 ? "" : "|@0." + Timestamp.padded(1_000_000 / times, 6)
    }

    static func sanitize(_ name: String) -> String {
        String(name.map { $0 == ":" || $0 == " " || $0 == "\n" ? "_" : $0 })
    }

    /// Formats a number with six decimal places, like Go's `%f`, or with fewer.
    static func fixed(_ value: Double, digits: Int = 6) -> String {
        guard !value.isNaN else { return "NaN" }
        guard value.isFinite else { return value < 0 ? "-Inf" : "+Inf" }

        let scale = digits == 6 ? 1_000_000 : (0..<digits).reduce(Int64(1)) { product, _ in product * 10 }
        let rounded = (value.magnitude * Double(scale)).rounded(.toNearestOrEven)
        guard rounded < 9e18 else { return GoFloat.format(value) }

        let scaled = Int64(rounded)
        let sign = value < 0 && scaled > 0 ? "-" : ""
        return "\(sign)\(scaled / scale)." + Timestamp.padded(Int(scaled % scale), digits)
    }
}
