// SPDX-License-Identifier: MIT

/// Sends an agent's metrics to the configured collectors: statsd and DogStatsD over UDP, statsite over TCP
/// (`consul lib/telemetry.go`). Metrics that they do not accept are lost.
final class MetricsSender: EventLoop.Participant {
    private weak var host: Host?
    private let agent: Int
    private let naming: MetricsLine.Naming
    private var sinks: [MetricsSink] = []

    private static let gaugeInterval = Duration.seconds(10)

    init(of host: Host, agent: Int) {
        self.host = host
        self.agent = agent
        let known = host.ownAgent(agent)
        let telemetry = known.configuration.telemetry
        naming = MetricsLine.Naming(
            prefix: telemetry.metricsPrefix,
            hostname: telemetry.disableHostname ? "" : known.hostName,
            tags: telemetry.dogstatsdTags
        )

        let resolver = Resolver(loop: host.loop)
        func add(_ address: String, _ kind: Sockets.Kind, _ format: MetricsSink.Format) {
            if address.isEmpty {
                return
            }
            sinks.append(MetricsSink(address, kind, format, loop: host.loop, resolver: resolver))
        }

        add(telemetry.statsiteAddress, .stream, .statsd)
        add(telemetry.statsdAddress, .datagram, .statsd)
        add(telemetry.dogstatsdAddress, .datagram, .dogstatsd)
        sendGauges()
    }

    func flush() {
        guard let host else { return }
        send(host.ownAgent(agent).metrics.takeEvents())
    }

    private func sendGauges() {
        guard let host else { return }

        if !host.ownAgents.isEmpty {
            send(host.world.cluster.gaugeEvents(of: host.ownAgent(agent)))
        }
        host.loop.schedule(after: Self.gaugeInterval, owner: self) { $0.sendGauges() }
    }

    private func send(_ events: [MetricsEvent]) {
        guard !events.isEmpty else { return }

        for sink in sinks {
            let lines = events.map {
                sink.format == .statsd ? MetricsLine.statsd($0, naming) : MetricsLine.dogstatsd($0, naming)
            }
            sink.send(lines)
        }
    }
}

/// The connection to one collector, and the metrics queued for it.
final class MetricsSink {
    enum Format {
        case statsd, dogstatsd
    }

    let format: Format
    private let address: String
    private let kind: Sockets.Kind
    private let loop: EventLoop
    private let dialer: Dialer
    private var stream: SocketStream?
    private var queue: [[UInt8]] = []
    private var retryAt = Instant(nanoseconds: 0)

    /// The maximum size of a datagram in bytes, which statsd recommends for most networks.
    private static let packetSize = 1400
    /// The maximum number of bytes queued for a collector. Further metrics are dropped.
    private static let maxQueuedBytes = 256 << 10
    private static let retryDelay = Duration.seconds(5)

    init(_ address: String, _ kind: Sockets.Kind, _ format: Format, loop: EventLoop, resolver: Resolver) {
        self.address = address
        self.kind = kind
        self.format = format
        self.loop = loop
        dialer = Dialer(loop: loop, resolver: resolver)
    }

    deinit {
        dialer.cancel()
        stream?.close()
    }

    func send(_ lines: [String]) {
        var size = queue.reduce(stream?.unsent ?? 0) { $0 + $1.count }
        for bytes in lines.map({ Array($0.utf8) }) {
            size += bytes.count
            if size > Self.maxQueuedBytes {
                break
            }

            if let last = queue.last, last.count + bytes.count <= Self.packetSize {
                queue[queue.count - 1] += bytes
            } else {
                queue.append(bytes)
            }
        }

        if stream == nil {
            dial()
        } else {
            flush()
        }
    }

    private func flush() {
        for packet in queue.takeAll() {
            stream?.send(packet)
        }
    }

    private func dial() {
        if loop.now < retryAt {
            return
        }
        retryAt = loop.clock.now + Self.retryDelay
        dialer.cancel()
        dialer.dial(kind, address, { [weak self] in self?.connected($0) }, failed: { _ in })
    }

    private func connected(_ descriptor: Int32) {
        stream = SocketStream(descriptor, kind, loop: loop) { [weak self] event in
            switch event {
            case .ready, .received:
                break
            case .ended, .failed:
                if self?.kind == .stream {
                    self?.stream.take()?.close()
                }
            }
        }

        stream?.start()
        flush()
    }
}

/// Formats metrics for collectors, like the sinks of go-metrics. Statsd and statsite get the same lines, DogStatsD gets
/// tags.
enum MetricsLine {
    /// The parts of names and tags that all metrics of an agent share.
    struct Naming: Sendable {
        /// `telemetry.metrics_prefix`
        var prefix = "consul"
        /// Comes after the prefix in the names of gauges. Empty for none.
        var hostname = ""
        /// `telemetry.dogstatsd_tags`
        var tags: [String] = []
    }

    /// Returns a line like `consul.kvs.apply:1.5|ms`. The values of labels are at the end of the name.
    static func statsd(_ event: MetricsEvent, _ naming: Naming) -> String {
        var parts = [naming.prefix]
        if event.key.metric.kind == .gauge && !naming.hostname.isEmpty {
            parts.append(naming.hostname)
        }

        parts.append(event.name)
        parts += event.key.labelValues
        return "\(sanitize(parts.joined(separator: "."))):\(fixed(event.value))|\(typeCode(event.key.metric.kind))\n"
    }

    /// Returns a line like `consul.kvs.apply:1.5|ms|#tag:value`.
    static func dogstatsd(_ event: MetricsEvent, _ naming: Naming) -> String {
        let value: String
        switch event.key.metric.kind {
        case .counter: value = String(Int(max(-9e15, min(9e15, event.value.isNaN ? 0 : event.value))))
        case .gauge: value = GoFloat.format(event.value)
        case .summary: value = fixed(event.value)
        }

        let tags = naming.tags + event.key.labels.map { "\($0):\($1)" }
        let name = sanitize("\(naming.prefix).\(event.name)")
        let end = tags.isEmpty ? "" : "|#" + tags.joined(separator: ",")
        return "\(name):\(value)|\(typeCode(event.key.metric.kind))\(end)\n"
    }

    private static func typeCode(_ kind: Metric.Kind) -> String {
        switch kind {
        case .counter: "c"
        case .gauge: "g"
        case .summary: "ms"
        }
    }

    static func sanitize(_ name: String) -> String {
        String(name.map { $0 == ":" || $0 == " " || $0 == "\n" ? "_" : $0 })
    }

    /// Formats a number with six decimal places, like Go's `%f`, or with fewer.
    static func fixed(_ value: Double, digits: Int = 6) -> String {
        guard !value.isNaN else { return "NaN" }
        guard value.isFinite else { return value < 0 ? "-Inf" : "+Inf" }

        let scale = (0..<digits).reduce(Int64(1)) { product, _ in product * 10 }
        let rounded = (value.magnitude * Double(scale)).rounded(.toNearestOrEven)
        guard rounded < 9e18 else { return GoFloat.format(value) }

        let scaled = Int64(rounded)
        let sign = value < 0 && scaled > 0 ? "-" : ""
        return "\(sign)\(scaled / scale)." + Timestamp.padded(Int(scaled % scale), digits)
    }
}
