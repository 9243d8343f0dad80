// SPDX-License-Identifier: MIT

/// Decides which metrics are kept. If several rules match a name, the one with the longest prefix applies
/// (`telemetry.prefix_filter`; go-metrics' `allowMetric`).
struct MetricsFilter: Sendable, Equatable {
    /// A rule for names that start with `prefix`, which does not include the service's own prefix.
    private struct Rule: Sendable, Equatable {
        let prefix: [UInt8]
        let allows: Bool
    }

    /// Longest prefix first.
    private var rules: [Rule] = []
    private let allowsByDefault: Bool
    /// The name prefixes of metrics that the agent does not have at all.
    private let missing: [String]

    init(
        _ telemetry: AgentConfiguration.Telemetry = AgentConfiguration.Telemetry(),
        missing: [String] = []
    ) {
        allowsByDefault = telemetry.filterDefault
        self.missing = missing
        let service = Array((telemetry.metricsPrefix + ".").utf8)

        // If a prefix is both allowed and blocked, it is blocked.
        var found: [String: Bool] = [:]
        for prefix in telemetry.allowedPrefixes {
            found[prefix] = true
        }

        for prefix in telemetry.blockedPrefixes {
            found[prefix] = false
        }

        let sorted = found.sorted { ($1.key.utf8.count, $0.key) < ($0.key.utf8.count, $1.key) }
        for (prefix, allows) in sorted {
            let bytes = Array(prefix.utf8)
            if bytes.starts(with: service) {
                rules.append(Rule(prefix: Array(bytes.dropFirst(service.count)), allows: allows))
            } else if service.starts(with: bytes) {
                rules.append(Rule(prefix: [], allows: allows))
            }
        }
    }

    func exists(_ name: String) -> Bool {
        !missing.contains { name.utf8.starts(with: $0.utf8) }
    }

    /// - Parameter name: The name without the service's prefix, such as `raft.apply`.
    func allows(_ name: String) -> Bool {
        guard exists(name) else { return false }
        for rule in rules where name.utf8.starts(with: rule.prefix) {
            return rule.allows
        }
        return allowsByDefault
    }
}

/// The storage format of a server's Raft log. Each format has its own metrics.
package enum LogFormat: Sendable {
    case boltDB, wal

    /// An empty file that marks a data directory whose log was created as BoltDB. Such a log never changes its format.
    package static let markerFile = "raft/boltdb"
}

extension AgentConfiguration {
    var logFormat: LogFormat {
        let isDefault = raft.logStore.backend == "default"
        return raft.logStore.backend == "wal" || isDefault && simulation.release.has(.writeAheadLog) ? .wal : .boltDB
    }

    /// The name prefixes of metrics that do not exist in this release, or with this log format.
    var missingMetrics: [String] {
        let release = simulation.release
        return (raft.logStore.backend == "boltdb" ? ["raft.wal."] : [])
            + (release.has(.noDoubledMetrics) ? ["consul.members.", "consul.state."] : [])
            + (release.has(.certificateMetrics)
                ? []
                : ["leaf-certs.cert_", "leaf-certs.consecutive_", "leaf-certs.renewal_"])
            + (release.has(.noRaftMetrics) ? ["memberlist.", "raft.", "serf."] : [])
    }
}

extension AgentConfiguration.Telemetry {
    /// True if metrics are sent to a server or kept for Prometheus. The names of gauges then contain the host's name.
    var hasSinks: Bool { prometheusRetentionTime > .zero || sendsMetrics }

    var sendsMetrics: Bool {
        !statsdAddress.isEmpty || !statsiteAddress.isEmpty || !dogstatsdAddress.isEmpty
    }
}
