// SPDX-License-Identifier: MIT

import FakeConsul

/// The changes in a selector's series during one run. A silent alert is only at fault if the series moved.
struct SelectorActivity: Sendable {
    /// The names of the matching series, or else those that they would have.
    private(set) var names: [String] = []
    private(set) var hasSamples = false
    private(set) var hasNonzeroSamples = false
    private(set) var hasHealthySamples = false
    /// True if the values changed after the healthy period.
    private(set) var hasMoved = false
    /// True if the user's settings keep the series from Prometheus, as they would in production.
    private(set) var isFiltered = false

    /// The increase in milliseconds above which a duration has not just varied.
    private static let minimumDelay = 10.0

    init(of selector: PromQL.VectorSelector, in log: ScrapeLog, _ catalog: MetricCatalog) {
        let storedNames = log.labelSets.keys.filter(selector.matches(name:))
        names = selector.metric.map { [$0] } ?? storedNames.sorted()
        if names.isEmpty {
            names = catalog.seriesNames.filter(selector.matches(name:))
        }

        isFiltered = !names.isEmpty && names.allSatisfy { log.isFiltered($0, catalog.metric(ofSeries: $0)) }
        for name in storedNames {
            let labelSets = log.labelSets[name, default: []].filter { labels in
                selector.matchers.allSatisfy { $0.matches(labels[$0.label] ?? "") }
            }
            let series = labelSets.map(log.samples)
            let values = series.joined().map(\.value)
            hasSamples = hasSamples || !values.isEmpty
            hasNonzeroSamples = hasNonzeroSamples || values.contains { $0 != 0 }
            hasHealthySamples = hasHealthySamples || series.joined().contains(where: \.isHealthy)
            guard !hasMoved else { continue }

            let kind = catalog.kind(ofSeries: name)
            let durations = kind == .summary ? values : labelSets.flatMap { Self.means(ofSum: $0, in: log) }
            if let least = durations.min(), let most = durations.max() {
                hasMoved = most > least * 2 + Self.minimumDelay
            } else if name.hasSuffix("_expiry") {
                let left = values.filter { $0 != 0 }
                let lowest = left.min() ?? 0
                let highest = left.max() ?? 0
                hasMoved = lowest < highest / 2
            } else {
                hasMoved = Self.changes(series, isCounter: kind == .counter)
            }
        }
    }

    private static func changes(_ series: [[ScrapeLog.Sample]], isCounter: Bool) -> Bool {
        // A new series is no change if it repeats the old leader's value, or if a new gauge starts at 0.
        let healthy = Set(series.joined().filter(\.isHealthy).map(\.value))
        let known = isCounter || healthy.isEmpty ? [0] : healthy
        return series.contains { samples in
            if let first = samples.first, !first.isHealthy, !known.contains(first.value) {
                return true
            }
            return zip(samples, samples.dropFirst()).contains { old, new in
                !new.isHealthy && (isCounter ? new.value > old.value : new.value != old.value)
            }
        }
    }

    /// Returns the mean duration between each two scrapes, if this is a summary's sum and its count was stored too.
    private static func means(ofSum labels: LabelSet, in log: ScrapeLog) -> [Double] {
        guard let name = labels["__name__"], name.hasSuffix("_sum") else { return [] }

        let counts = log.samples(of: labels.merging(["__name__": name.dropLast(3) + "count"]) { $1 })
        let totals = zip(log.samples(of: labels), counts).map { (sum: $0.value, count: $1.value) }
        return zip(totals, totals.dropFirst()).filter { $1.count > $0.count && $1.sum >= $0.sum }.map { old, new in
            (new.sum - old.sum) / (new.count - old.count)
        }
    }
}

extension PromQL.VectorSelector {
    func matches(name: String) -> Bool {
        (metric == nil || metric == name) && matchers.allSatisfy { $0.label != "__name__" || $0.matches(name) }
    }
}

/// How a metric depends on a scenario's nodes, instances and clients.
enum LoadDependence {
    /// It has series for each node, instance or check.
    case series
    /// Its values count data or requests.
    case values

    /// Returns nil for a metric that doesn't.
    init?(ofSeries name: String, _ catalog: MetricCatalog) {
        let fidelity = MetricFidelity(ofSeries: name, catalog)
        let countsEvents = fidelity == .feature && catalog.kind(ofSeries: name) == .counter
        if fidelity == .volume || countsEvents || name.hasSuffix("_index") {
            self = .values
        } else if catalog.exporterMetric(name)?.labels.isEmpty == false {
            self = .series
        } else {
            return nil
        }
    }
}

/// How far the simulated values of a metric stand for those in production.
enum MetricFidelity {
    /// Every cluster has it, whatever its clients do. If it stands still in an outage, it does so in production too.
    case health
    /// Its values grow with the size and the traffic of a site.
    case volume
    /// Its values are not computed from the simulated work.
    case estimate
    /// It only moves if a scenario uses its feature.
    case feature

    private static let estimates = [
        "runtime.", "go_", "process_", "host.", "raft.boltdb.", "raft.thread.", "raft.commitNumLogs",
        "raft.leader.dispatchNumLogs", "raft.leader.oldestLogAge", "raft.fsm.lastRestoreDuration", "raft.net.",
        "raft.wal.last_segment", "memberlist.queue.", "memberlist.size.", "memberlist.udp.", "memberlist.tcp.",
        "serf.queue.", "serf.msgs.", "serf.coordinate.", "xds.server.stream",
    ]
    private static let healthMetrics = [
        "autopilot.", "server.isLeader", "members.servers", "raft.state.", "raft.transition.", "raft.peers",
        "raft.last_index", "raft.applied_index", "serf.member.", "memberlist.node.", "process_start_time_seconds",
    ]
    private static let volumes = [
        "state.", "consul.state.", "members.clients", "consul.members.clients", "session_ttl.active", "grpc.",
        "cache.entries_count", "rpc.quer", "rpc.accept_conn", "raft.apply", "catalog.*.query", "health.*.query",
        "client.api.*", "client.api.success.", "acl.token.cache_",
    ]

    init(ofSeries name: String, _ catalog: MetricCatalog) {
        guard let metric = catalog.metric(ofSeries: name) else {
            self = [.services, .lanMembers].contains(catalog.exporterMetric(name)) ? .volume : .health
            return
        }

        if Self.healthMetrics.contains(where: metric.name.hasPrefix) {
            self = .health
        } else if Self.estimates.contains(where: metric.name.hasPrefix) {
            self = .estimate
        } else if Self.volumes.contains(where: metric.name.hasPrefix)
            || ["client.rpc", "rpc.request"].contains(metric.name)
        {
            self = .volume
        } else {
            self = .feature
        }
    }
}
