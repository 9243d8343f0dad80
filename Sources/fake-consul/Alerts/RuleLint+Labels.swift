// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks labels through an expression.
extension RuleLint {
    /// Returns the labels of an expression's series; nil for a scalar. Adds a finding for each label that the
    /// expression uses although no series has it.
    func labels(of query: PromQL, _ findings: inout [String]) -> SeriesLabels? {
        switch query.kind {
        case .number, .text:
            return nil
        case .selector(let selector):
            let labels = labels(of: selector)
            findings += selector.matchers.compactMap { labels.finding($0.label) }
            return labels
        case .call("bool", let sides):
            return match(sides[0], "a comparison", sides[1], query.clauses, &findings)
        case .binary(let sign, let left, let right):
            return match(left, sign, right, query.clauses, &findings)
        case .call(let name, let arguments):
            var all: [SeriesLabels] = []
            for argument in arguments {
                if let labels = labels(of: argument, &findings) {
                    all.append(labels)
                }
            }

            guard let labels = all.first else {
                return name == "vector" ? .only([], function: name, .any) : nil
            }

            if PromQL.aggregations.contains(name) {
                return aggregate(labels, name, arguments, query.clauses.first, &findings)
            }

            return call(name, arguments, on: labels, &findings)
        }
    }

    func labels(of selector: PromQL.VectorSelector) -> SeriesLabels {
        guard let name = selector.metric else { return .any }

        if let labels = recordedLabels(name) {
            return labels
        }

        // Labels can come from the catalog, or from targets that are not known.
        let isOpen = scraping.targetLabels.hasLabelMap || scraping.jobs.contains { !$0.gaps.isEmpty }
        guard !isOpen else { return .any }

        let target = scraping.targetLabels
        if name == "up", let job = selector.job, scraping.jobs.contains(where: { $0.name == job }) {
            return .metric("up", own: [], isExported: false, target)
        }

        let exported = scraping.hasExporter ? catalog.exporterMetric(name) : nil
        guard let metric = scraping.hasAgents ? catalog.agentMetric(name) : nil else {
            return exported.map { .metric(name, own: $0.labels, isExported: true, target) } ?? .any
        }

        let quantile = metric.kind == .summary && !metric.hasPart(name) ? ["quantile"] : []
        let own = metric.labels + quantile + (exported?.labels ?? [])
        return .metric(name, own: own, isExported: exported != nil, target)
    }

    private func aggregate(
        _ labels: SeriesLabels,
        _ name: String,
        _ arguments: [PromQL],
        _ clause: PromQL.Clause?,
        _ findings: inout [String]
    ) -> SeriesLabels {
        let named = clause?.labels ?? []
        findings += named.compactMap(labels.finding)

        if PromQL.selections.contains(name) {
            return labels
        }
        if clause?.word == .without {
            return .without(Set(named), function: name, labels)
        }

        let counted = name == "count_values" ? arguments.first?.text.map { [$0] } ?? [] : []
        return .only(Set(named + counted), function: name, labels)
    }

    private func call(
        _ name: String,
        _ arguments: [PromQL],
        on labels: SeriesLabels,
        _ findings: inout [String]
    ) -> SeriesLabels? {
        let texts = arguments.dropFirst().map { $0.text ?? "" }
        switch name {
        case "absent", "absent_over_time":
            guard case .selector(let selector)? = arguments.first?.kind else {
                return .only([], function: name, labels)
            }
            return .only(
                Set(selector.matchers.filter { $0.sign == "=" }.map(\.label)),
                function: name,
                labels
            )
        case "label_replace" where texts.count == 4:
            findings += [texts[2]].filter { !$0.isEmpty }.compactMap(labels.finding)
            return .with([texts[0]], labels)
        case "label_join" where texts.count >= 2:
            findings += texts.dropFirst(2).compactMap(labels.finding)
            return .with([texts[0]], labels)
        case "scalar":
            return nil
        default:
            return labels
        }
    }

    private func match(
        _ left: PromQL,
        _ sign: String,
        _ right: PromQL,
        _ clauses: [PromQL.Clause],
        _ findings: inout [String]
    ) -> SeriesLabels? {
        let a = labels(of: left, &findings)
        let b = labels(of: right, &findings)
        guard let a, let b else { return a ?? b }

        let matching = clauses.first
        let group = clauses.dropFirst().first
        for label in matching?.labels ?? [] {
            let found = [a, b].compactMap { $0.finding(label) }
            // After `ignoring`, a label is right if one side has it.
            if let finding = found.first, matching?.word == .on || found.count == 2 {
                findings.append(finding)
            }
        }

        if sign == "or" {
            return .either(a, b)
        }
        if sign == "and" || sign == "unless" {
            return a
        }

        if let group {
            let (many, one) = group.word == .groupLeft ? (a, b) : (b, a)
            findings += group.labels.compactMap(one.finding)
            return .with(Set(group.labels), many)
        }

        let named = Set(matching?.labels ?? [])
        switch matching?.word {
        case .on: return .only(named, function: sign, a)
        case .ignoring: return .without(named, function: sign, a)
        default: return a
        }
    }
}

/// The labels that the series of an expression can have.
indirect enum SeriesLabels: Sendable {
    case any
    /// A metric of Consul or its exporter with its own labels, and those of the scraped target.
    case metric(String, own: [String], isExported: Bool, TargetLabels)
    /// An aggregation or a function that keeps only these labels.
    case only(Set<String>, function: String, SeriesLabels)
    case without(Set<String>, function: String, SeriesLabels)
    case with(Set<String>, SeriesLabels)
    case either(SeriesLabels, SeriesLabels)

    /// Explains why no series has a label, and suggests the right one. Returns nil if a series can have it.
    func finding(_ label: String) -> String? {
        switch self {
        case .any:
            return nil
        case .metric(let name, let own, let isExported, let target):
            if own.contains(label) || target.has(label, besides: own, isExported: isExported) {
                return nil
            }
            if label == "quantile" {
                return "\(name) has no quantiles"
            }
            return "\(name) has no label \(label); \(Self.advice(label, own))"
        case .only(let kept, let function, let before):
            if kept.contains(label) || before.isAny {
                return nil
            }
            if let finding = before.finding(label) {
                return finding
            }
            let isAbsent = function.hasPrefix("absent")
            let advice = isAbsent ? "; it only has the labels that its selector matches with =" : "; add by (\(label))"
            return "the result of \(function) has no label \(label)\(advice)"
        case .without(let removed, let function, let before):
            if removed.contains(label) {
                return "the result of \(function) has no label \(label)"
            }
            return before.finding(label)
        case .with(let added, let before):
            return added.contains(label) ? nil : before.finding(label)
        case .either(let first, let second):
            return first.finding(label).flatMap { second.finding(label) == nil ? nil : $0 }
        }
    }

    private var isAny: Bool {
        switch self {
        case .any: true
        case .metric: false
        case .only(_, _, let before), .without(_, _, let before), .with(_, let before): before.isAny
        case .either(let first, let second): first.isAny || second.isAny
        }
    }

    // MARK: Suggestions

    private static func advice(_ label: String, _ own: [String]) -> String {
        let known = own.filter { $0 != "quantile" }
        if let suggestion = nearest(to: label, among: own) {
            return "use \(suggestion)"
        }
        if known.count == 1 {
            return "use \(known[0])"
        }
        if known.isEmpty {
            return "it only has target labels, such as instance"
        }

        return "it has " + known.dropLast().joined(separator: ", ") + " and " + known[known.count - 1]
    }

    /// Returns the label that was probably meant: one with the same meaning, or a similar name.
    static func nearest(to label: String, among own: [String]) -> String? {
        synonym(of: label, among: own) ?? SpellingSuggestion.closest(label, among: own + ["instance", "job"])
    }

    /// Returns the first label that means the same as a missing one.
    static func synonym(of label: String, among own: [String]) -> String? {
        let words = label.lowercased()
        return synonyms.lazy
            .filter { $0.contains(words) }
            .compactMap { $0.first(where: own.contains) }.first
    }

    /// Labels that are often confused with each other. The first ones are the most likely to be meant.
    private static let synonyms = [
        ["member", "node", "node_name", "host", "hostname", "server", "agent"],
        ["service_name", "service", "name", "app", "service_id"],
        ["service_id", "instance_id", "id"],
        ["datacenter", "dc", "data_center"],
        ["method", "verb", "http_method"],
        ["path", "url", "uri", "route", "handler"],
        ["op", "operation", "verb", "method"],
        ["status", "state", "health", "node_state"],
        ["check", "check_name", "check_id"],
        ["peer_name", "peer", "peer_id"],
        ["network", "pool"],
        ["version", "build", "release"],
        ["key", "name"],
        ["quantile", "le", "percentile"],
    ]
}

/// The labels that Prometheus adds to everything that it scrapes.
struct TargetLabels: Sendable {
    /// The labels in the Prometheus configuration; nil if that is not known.
    var configured: Set<String>?
    /// True if the configuration maps discovered metadata to labels (`labelmap`).
    var hasLabelMap = false

    /// Labels that scrape configurations often add.
    private static let usual: Set<String> = [
        "dc", "datacenter", "cluster", "env", "environment", "stage", "region", "zone", "site", "host", "hostname",
        "node", "service", "namespace", "pod", "container", "endpoint", "app", "team", "tenant", "project",
        "prometheus", "replica", "monitor", "fqdn", "tier", "shard", "type",
    ]

    /// Returns true if the series of a metric can have a label that is not the metric's own.
    func has(_ label: String, besides own: [String], isExported: Bool) -> Bool {
        if ["job", "instance", "__name__"].contains(label) {
            return true
        }

        // Prometheus renames a metric's label if the target has one of that name.
        if label.hasPrefix("exported_") {
            return own.contains(String(label.dropFirst("exported_".count)))
        }
        if let configured {
            return configured.contains(label)
        }
        if configured?.contains(label) ?? false {
            return true
        }

        // On an agent's metrics, a target's node label names the right node. On the exporter's metrics, it does not.
        let synonym = SeriesLabels.synonym(of: label, among: own)
        if hasLabelMap {
            return synonym == nil && SpellingSuggestion.closest(label, among: own) == nil
        }

        let isOfAgent = !isExported && ["node", "host", "hostname"].contains(label)
        return Self.usual.contains(label) && (synonym == nil || isOfAgent)
    }
}
