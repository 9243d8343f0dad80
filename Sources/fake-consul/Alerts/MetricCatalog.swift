// SPDX-License-Identifier: MIT

import FakeConsul

/// The metrics that exist: those of Consul's own telemetry, and those of consul_exporter.
struct MetricCatalog: Sendable {
    /// The metrics of an agent, by their names in Prometheus. A star stands for any word.
    private let agent: [String: Metric]
    /// The metrics whose names have a star, with the parts before and after it, in the order of those names.
    private let patterns: [(start: String, end: String, metric: Metric)]
    private let exporter: [String: ExporterMetric]

    let release: ConsulRelease

    /// The metrics of the Go process, by the names of their series.
    private static let process = Dictionary(
        Metric.all.filter(\.isProcessMetric).flatMap { metric in
            ["", "_sum", "_count"].map { (metric.name + $0, metric) }
        }
    ) { first, _ in first }

    private static let catalogs = Locked<[ConsulRelease: MetricCatalog]>([:])

    /// Returns the catalog of a release, which is only built once.
    init(_ release: ConsulRelease) {
        self = Self.catalogs { catalogs in
            let catalog = catalogs[release] ?? MetricCatalog(building: release)
            catalogs[release] = catalog
            return catalog
        }
    }

    private init(building release: ConsulRelease) {
        self.release = release
        agent = Metric.byPrometheusName(in: release)
        exporter = Dictionary(uniqueKeysWithValues: ExporterMetric.allCases.map { ($0.name, $0) })
        patterns = agent.sorted { $0.key < $1.key }.compactMap { name, metric in
            name.cut(at: "*").map { (start: $0, end: $1, metric: metric) }
        }
    }

    /// Returns the agent metric with this name. The sum and count of a summary have names of their own.
    func agentMetric(_ name: String) -> Metric? {
        if let metric = agent[name] {
            return metric
        }

        for suffix in ["_sum", "_count"] where name.hasSuffix(suffix) {
            if let metric = agentMetric(String(name.dropLast(suffix.count))), metric.kind == .summary {
                return metric
            }
        }

        return patterns.first { start, end, _ in
            name.hasPrefix(start) && name.hasSuffix(end) && name.utf8.count > start.utf8.count + end.utf8.count
        }?.metric
    }

    /// Like `agentMetric`, but also finds gauges with a host name, and the metrics of the Go process.
    func metric(ofSeries name: String) -> Metric? {
        guard name.hasPrefix("consul_") else { return Self.process[name] }
        return agentMetric(name) ?? (exporter[name] == nil ? gauge(afterHostIn: name).flatMap(agentMetric) : nil)
    }

    /// Returns the type of a series. Only quantiles count as a summary, because its sum and count are counters.
    func kind(ofSeries name: String) -> Metric.Kind? {
        guard let metric = metric(ofSeries: name) else { return exporter[name] == nil ? nil : .gauge }
        return metric.hasPart(name) ? .counter : metric.kind
    }

    /// Returns a gauge's name, or a regular expression for such names, without its host name; nil if it has none.
    func gauge(afterHostIn pattern: String) -> String? {
        guard pattern.hasPrefix("consul_") else { return nil }

        let words = pattern.split(separator: "_", omittingEmptySubsequences: false)
        let starts = words.indices.dropFirst(2).suffix(32).filter { words[$0].contains(where: \.isLetter) }
        return starts.map { "consul_" + words[$0...].joined(separator: "_") }.first { rest in
            guard !rest.allSatisfy(\.isLabelCharacter) else { return agent[rest]?.kind == .gauge }
            let expression = RegularExpression.anchored(rest)
            return agent.contains { $0.value.kind == .gauge && expression?.isMatch($0.key) == true }
        }
    }

    /// The names of all series that the agents can have, without host names.
    var seriesNames: [String] {
        agent.flatMap { $1.kind == .summary ? [$0, $0 + "_sum", $0 + "_count"] : [$0] }.sorted()
    }

    func exporterMetric(_ name: String) -> ExporterMetric? {
        exporter[name]
    }

    /// True for a metric of an agent that only other releases have.
    func isOfOtherRelease(_ name: String) -> Bool {
        Metric.all.contains { metric in
            metric.prometheusNames().contains { [$0, $0 + "_sum", $0 + "_count"].contains(name) }
        }
    }

    /// Returns a superset of the agent metrics whose series can have one of these names.
    static func metrics(named names: Set<String>) -> [Metric] {
        Metric.all.filter { metric in
            metric.prometheusNames().contains { own in
                let start = own.prefix { $0 != "*" }
                let end = own.dropFirst("consul".count)
                return names.contains {
                    $0.hasPrefix(start) || metric.kind == .gauge && $0.hasSuffix(end)
                }
            }
        }
    }

    /// Metrics that have changed their names, or that other metrics replace.
    private static let successors = [
        (prefix: "consul_http_", name: "consul_api_http"),
        (prefix: "consul_raft_boltdb_", name: "consul_raft_wal_*"),
        (prefix: "consul_raft_wal_", name: "consul_raft_boltdb_*"),
    ]

    /// Returns the metric that an unknown name probably means, as a selector; nil if none is close.
    func nearest(to name: String) -> String? {
        if let successor = Self.successors.first(where: { name.hasPrefix($0.prefix) }),
            agent.keys.contains(where: { $0.hasPrefix(successor.name.prefix { $0 != "*" }) })
        {
            return successor.name
        }

        let words = Self.words(name)
        var best: (score: Double, names: [String]) = (0.5, [])
        let names = Set(agent.keys).union(exporter.keys).sorted()
        for candidate in names {
            let other = Self.words(candidate)
            let found = words.intersection(other).count + (status(in: words, of: candidate) == nil ? 0 : 1)
            let score = Double(found) / Double(words.count + other.subtracting(words).count)
            if score > best.score {
                best = (score, [candidate])
            } else if score == best.score {
                best.names.append(candidate)
            }
        }

        guard
            let found = SpellingSuggestion.closest(name, among: best.names) ?? best.names.first
                ?? SpellingSuggestion.closest(name, among: names)
        else {
            return nil
        }

        let source = agent[found] == nil ? " from consul_exporter" : ""
        return found + (status(in: words, of: found).map { "{status=\"\($0)\"}" } ?? "") + source
    }

    /// The status among the words, if the metric has a label for it.
    private func status(in words: Set<String>, of metric: String) -> String? {
        guard exporter[metric]?.labels.contains("status") ?? false else { return nil }
        return ExporterMetric.statuses.first(where: words.contains)
    }

    private static func words(_ name: String) -> Set<String> {
        Set(name.lowercased().split(separator: "_").map(String.init)).subtracting(["consul"])
    }
}
