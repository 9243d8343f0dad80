// SPDX-License-Identifier: MIT

/// A statsd, statsite or DogStatsD server.
package struct MetricsCollector: Hashable {
    /// The address, as `host:port`.
    let address: String
    let isTCP: Bool
}

/// An agent's unsent lines for one collector, grouped into packets.
final class StatsdBuffer {
    /// The maximum size of a packet in bytes, which statsd recommends for most networks.
    private static let packetSize = 1400
    /// Further lines are lost, as when go-metrics' queue is full.
    private static let maxPackets = 1024

    let collector: MetricsCollector
    private let prefix: String
    private let format: MetricsLine.Format
    /// A cache, because names are slow to build.
    private var lines: [MetricsKey: MetricsLine] = [:]
    private var packets: [[UInt8]] = []

    init(for collector: MetricsCollector, prefix: String, format: MetricsLine.Format) {
        self.collector = collector
        self.prefix = prefix
        self.format = format
    }

    var isEmpty: Bool { packets.isEmpty }

    func add(_ event: MetricsEvent) {
        let text = line(for: event.key).text(event.value, times: event.times).utf8
        if !isEmpty, packets[packets.count - 1].count + text.count <= Self.packetSize {
            packets[packets.count - 1] += text
        } else if packets.count < Self.maxPackets {
            packets.append(Array(text))
        }
    }

    func takePackets() -> [[UInt8]] {
        packets.takeAll()
    }

    private func line(for key: MetricsKey) -> MetricsLine {
        if let known = lines[key] {
            return known
        }

        let line = MetricsLine(key, prefix: prefix, format: format)
        if lines.count < Metrics.seriesLimit {
            lines[key] = line
        }
        return line
    }
}
