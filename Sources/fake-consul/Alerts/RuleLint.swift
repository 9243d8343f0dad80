// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Finds rules that cannot work with the metrics that Consul has.
struct RuleLint {
    struct Warning: Sendable {
        enum Kind: String, Sendable, CaseIterable {
            case neverFires = "never fires"
            case alwaysFires = "always fires"
            /// A part of the expression has no effect.
            case mayNotWork = "may not work"
            /// The alert only fires while the catalog can't remove the server.
            case missesDeadServer = "misses a dead server"
            /// The alert fires, but one of its templates uses a label that is always empty.
            case emptyLabel = "has an empty label in a template"
        }

        let rule: String
        let kind: Kind
        let reason: String
        var text: String { "\(kind.rawValue): \(reason)" }
        var isCertain: Bool { kind == .neverFires || kind == .alwaysFires }
        /// The location of the expression in the file.
        let line: Int
        let column: Int
    }

    let catalog: MetricCatalog
    let scraping: Scraping
    private var recorded: [String: RecordedMetric]

    /// The properties that a recorded metric gets from its expression. Nothing is known if several rules record it.
    private struct RecordedMetric {
        var outcome = Outcome.unknown
        var source: String?
        var counter: String?
        var emptySeries: String?
        var labels = SeriesLabels.any
    }

    /// Checks all rules of a file.
    ///
    /// - Parameter files: the files whose recorded metrics are known; nil for this one only.
    static func check(
        _ file: RuleFile,
        _ scraping: Scraping,
        among files: [RuleFile]? = nil
    ) -> [Warning] {
        let lint = RuleLint(files ?? [file], scraping)
        return file.rules.flatMap { lint.check($0) }
    }

    init(_ files: [RuleFile], _ scraping: Scraping) {
        catalog = MetricCatalog(scraping.release ?? .defaultRelease)
        self.scraping = scraping
        let rules = files.flatMap(\.rules).filter { !$0.isAlert }
        let rulesByName = Dictionary(grouping: rules, by: \.name)
        recorded = rulesByName.mapValues { _ in RecordedMetric() }

        for rule in rules where rulesByName[rule.name]?.count == 1 {
            var findings: [String] = []
            var recording = RecordedMetric(
                source: source(of: rule.query),
                counter: counter(in: rule.query),
                emptySeries: emptySeries(in: rule.query)
            )

            let outcome = outcome(of: rule.query, &findings)
            if outcome.reason != nil {
                recording.outcome = outcome
            }
            if let labels = labels(of: rule.query, &findings) {
                recording.labels = .with(Set(rule.labels.keys), labels)
            }

            recorded[rule.name] = recording
        }
    }

    /// Returns a rule's warnings: first why it does not work, then each wrong label.
    func check(_ rule: RuleFile.Rule) -> [Warning] {
        let warning = { (kind: Warning.Kind, reason: String) in
            Warning(rule: rule.name, kind: kind, reason: reason, line: rule.line, column: rule.column)
        }
        var wrongLabels = [String]()
        var findings = [String]()
        let labels = labels(of: rule.query, &wrongLabels)
        let main: Warning? =
            switch outcome(of: rule.query, &findings) {
            case .nothing(let reason): warning(.neverFires, reason)
            case .constant(_, let reason): rule.isAlert ? warning(.alwaysFires, reason) : nil
            case .number where rule.isAlert: warning(.alwaysFires, "the expression uses no metric")
            case .number, .unknown: findings.first.map { warning(.mayNotWork, $0) }
            }

        var warnings = [main].compactMap { $0 }
        if main == nil, wrongLabels.isEmpty, rule.isAlert {
            if let finding = misreadValue(in: rule) {
                warnings.append(warning(finding.kind, finding.reason))
            } else if let reason = vanishingTarget(in: rule) {
                warnings.append(warning(.missesDeadServer, reason))
            }
        }

        if warnings.isEmpty, let reason = shortRange(in: rule.query, of: rule) ?? Self.changingLabel(of: rule) {
            warnings.append(warning(.mayNotWork, reason))
        }

        for reason in wrongLabels where !warnings.contains(where: { $0.reason == reason }) {
            warnings.append(warning(.mayNotWork, reason))
        }

        guard let labels else { return warnings }

        return warnings
            + rule.templates.flatMap { template in
                template.labels.compactMap(labels.finding).map {
                    Warning(
                        rule: rule.name,
                        kind: .emptyLabel,
                        reason: $0,
                        line: template.line,
                        column: template.column
                    )
                }
            }
    }

    // MARK: Outcomes

    /// The result of an expression, as far as the known metrics determine it.
    private enum Outcome {
        case unknown
        case number(Double)
        /// All series have this value while they exist. The series of a dead agent go stale.
        case constant(Double, String)
        /// There are no series.
        case nothing(String)

        var value: Double? {
            switch self {
            case .number(let value), .constant(let value, _): value
            case .unknown, .nothing: nil
            }
        }

        var reason: String? {
            switch self {
            case .constant(_, let reason), .nothing(let reason): reason
            case .unknown, .number: nil
            }
        }

        var isNothing: Bool {
            if case .nothing = self {
                true
            } else {
                false
            }
        }
    }

    private func outcome(of query: PromQL, _ findings: inout [String]) -> Outcome {
        switch query.kind {
        case .number(let number):
            return .number(number)
        case .text:
            return .unknown
        case .selector(let selector):
            let outcome = outcome(of: selector)
            if let reason = outcome.reason ?? misspelling(of: selector) {
                findings.append(reason)
            }
            return outcome
        case .call(let name, let arguments):
            if name == "histogram_quantile", let finding = missingBuckets(in: query) {
                findings.append(finding)
                return .nothing(finding)
            }

            let known = findings.count
            let outcomes = arguments.map { outcome(of: $0, &findings) }

            // The number of series does not depend on their values.
            let isAboutSeries = name.hasPrefix("absent") || name == "count"
            if isAboutSeries, query.comparison == nil, !outcomes.contains(where: \.isNothing) {
                findings.removeSubrange(known...)
            }

            findings += wrongType(in: query).map { [$0] } ?? []
            return Self.call(name, outcomes)
        case .binary(let sign, let left, let right):
            if PromQL.comparisons.contains(sign), let finding = constantForCounter(left, right) {
                findings.append(finding)
            }
            let outcome = Self.combine(sign, outcome(of: left, &findings), outcome(of: right, &findings))
            guard case .unknown = outcome, PromQL.comparisons.contains(sign) else { return outcome }
            return emptySeries(meeting: left, sign, right).map { .constant(0, $0) } ?? .unknown
        }
    }

    static let keepsZero: Set<String> = [
        "sum", "min", "max", "avg", "topk", "bottomk", "quantile", "-", "abs", "ceil", "floor", "round", "sqrt", "sort",
        "sort_desc", "rate", "irate", "increase", "delta", "idelta", "deriv", "changes", "resets", "avg_over_time",
        "min_over_time", "max_over_time", "sum_over_time", "last_over_time", "quantile_over_time", "label_replace",
        "label_join", "stddev", "stdvar", "stddev_over_time", "stdvar_over_time",
    ]

    private static func call(_ name: String, _ arguments: [Outcome]) -> Outcome {
        if name == "vector", let value = arguments.first?.value {
            return .constant(value, "its value is constant")
        }

        let series = arguments.first {
            if case .number = $0 {
                false
            } else {
                $0.reason != nil
            }
        }

        guard let series, let reason = series.reason else { return .unknown }

        if name.hasPrefix("absent") {
            return series.isNothing ? .constant(1, reason) : .unknown
        }
        if name == "bool" {
            return .unknown
        }
        if series.isNothing {
            return ["scalar", "vector"].contains(name) ? .unknown : series
        }

        return (series.value == 0 || series.value?.isNaN == true) && keepsZero.contains(name) ? series : .unknown
    }

    private static func combine(_ sign: String, _ left: Outcome, _ right: Outcome) -> Outcome {
        switch sign {
        case "or":
            if left.isNothing {
                return right
            }
            if case .constant = left {
                return left
            }
            return right.isNothing ? left : .unknown
        case "unless":
            return left.isNothing || right.isNothing ? left : .unknown
        case "and":
            return [left, right].first(where: \.isNothing) ?? .unknown
        default:
            break
        }

        if left.isNothing {
            return left
        }
        if right.isNothing {
            return right
        }

        guard PromQL.comparisons.contains(sign),
            let a = left.value,
            let b = right.value,
            let reason = left.reason ?? right.reason
        else {
            return .unknown
        }

        return holds(a, sign, b) ? .constant(a, reason) : .nothing(reason)
    }

    static func holds(_ left: Double, _ sign: String, _ right: Double) -> Bool {
        Condition.Comparison(rawValue: sign == "==" ? "=" : sign)?.holds(left, right) ?? false
    }

    // MARK: Metrics

    private func outcome(of selector: PromQL.VectorSelector) -> Outcome {
        guard let name = selector.metric else { return .unknown }

        if let recording = recorded[name] {
            return recording.outcome
        }

        let isOfConsul = name.hasPrefix("consul_")
        if let job = selector.job, isOfConsul || name == "up", scraping.lacks(job) {
            let names = scraping.jobs.map { GoQuote.quote($0.jobLabels?.first ?? $0.name) }.joined(separator: " or ")
            return .nothing("Prometheus has no job \(GoQuote.quote(job)); Consul's job is \(names)")
        }

        if isOfConsul || name == "up", let reason = unscraped(selector, named: name) {
            return .nothing(reason)
        }

        guard isOfConsul, !scraping.jobs.contains(where: { $0.renamesMetrics }) else { return .unknown }

        let isExported = catalog.exporterMetric(name) != nil
        // Both the agents and the exporter have consul_raft_peers.
        if let metric = catalog.agentMetric(name),
            !isExported || scraping.hasAgents && scraping.hidesHostname
        {
            guard scraping.hasAgents else {
                return .nothing("\(name) comes from Consul's agents, which Prometheus does not scrape")
            }

            let isSummary = metric.kind == .summary && !metric.hasPart(name)
            if let finding = finding(of: selector, named: name, labels: metric.labels, isSummary: isSummary) {
                return .nothing(finding)
            }
            if metric.scope == .unused {
                return .constant(isSummary ? .nan : 0, "Consul declares \(name), but never sets it")
            }
            if !isExported || !scraping.hasExporter, let (role, reason) = idleRole(for: metric, selector) {
                let needsLabel = selector.matchers.contains { $0.needsOne(of: metric.labels) }
                let exists = metric.isDeclared(onServer: role == .servers) && !needsLabel
                guard exists else { return .nothing(reason) }
                return .constant(isSummary ? .nan : 0, reason)
            }
            if metric.kind != .gauge || scraping.hidesHostname {
                return .unknown
            }

            let reason = "without telemetry.disable_hostname: agents add their hostname to gauge names"
            return metric.firstReported != .use
                ? .constant(0, "\(name) is always 0 \(reason)")
                : .nothing("\(name) does not exist \(reason)")
        }

        if let metric = catalog.exporterMetric(name) {
            guard scraping.hasExporter else {
                return .nothing("\(name) comes from consul_exporter, not from the scraped agents")
            }

            let finding = finding(of: selector, named: name, labels: metric.labels, isSummary: false)
            if let reason = finding ?? missingCheck(in: selector) {
                return .nothing(reason)
            }

            guard !selector.isOfMaintenanceCheck, let reason = unusedStatus(in: selector) else { return .unknown }
            return .constant(0, reason)
        }

        if !scraping.hidesHostname, catalog.gauge(afterHostIn: name) != nil {
            return .unknown
        }

        let nearest = catalog.nearest(to: name).map { "; use \($0)" } ?? ""
        let place =
            catalog.isOfOtherRelease(name) ? "does not exist in Consul \(catalog.release)" : "does not exist"
        return .nothing("\(name) \(place)\(nearest)")
    }

    /// Returns the reason why no series of a metric matches; nil if one can.
    private func finding(
        of selector: PromQL.VectorSelector,
        named name: String,
        labels: [String]?,
        isSummary: Bool
    ) -> String? {
        let known = self.labels(of: selector)
        for matcher in selector.matchers where matcher.needsValue {
            if let finding = known.finding(matcher.label) {
                return finding
            }

            let isOwn = matcher.label == "quantile" ? isSummary : labels?.contains(matcher.label) == true
            // A target's label replaces the metric's own.
            guard isOwn, scraping.targetLabels.configured?.contains(matcher.label) != true,
                let values = Self.labelValues[matcher.label], !(values + [""]).contains(where: matcher.matches)
            else {
                continue
            }

            let choices = values.dropLast().joined(separator: ", ") + " or " + (values.last ?? "")
            return "the label \(matcher.label) of \(name) is \(choices), never \(GoQuote.quote(matcher.value))"
        }

        return nil
    }

    /// Returns a finding if a counter is compared with a constant.
    private func constantForCounter(_ left: PromQL, _ right: PromQL) -> String? {
        let metric: PromQL
        switch (left.kind, right.kind) {
        case (.number, .number): return nil
        case (_, .number): metric = left
        case (.number, _): metric = right
        default: return nil
        }

        return counter(in: metric).map {
            "\($0) is a counter, so a fixed threshold does not work; compare increase(\($0)[5m])"
        }
    }

    /// Functions whose result is a counter if their argument is one.
    private static let keepsCounter: Set<String> = [
        "sum", "min", "max", "avg", "topk", "bottomk", "quantile", "abs", "ceil", "floor", "round", "sort", "sort_desc",
        "label_replace", "label_join", "max_over_time", "min_over_time", "avg_over_time", "last_over_time",
    ]

    /// Returns the counter whose value the expression yields, if there is one.
    private func counter(in query: PromQL) -> String? {
        switch query.kind {
        case .selector(let selector):
            guard let name = selector.metric else { return nil }
            if let recording = recorded[name] {
                return recording.counter
            }
            guard let metric = catalog.agentMetric(name) else { return nil }
            return metric.kind == .counter || metric.hasPart(name) ? name : nil
        case .call(let function, let arguments) where Self.keepsCounter.contains(function):
            return arguments.lazy.compactMap(counter).first
        case .binary("or", let left, let right):
            return counter(in: left) ?? counter(in: right)
        case .number, .text, .call, .binary:
            return nil
        }
    }

    private func missingBuckets(in query: PromQL) -> String? {
        for (selector, _) in query.selectors {
            guard let name = selector.metric else { continue }
            guard let metric = catalog.agentMetric(name), recorded[name] == nil else { continue }
            let advice = metric.kind == .summary ? "; use \(name){quantile=\"0.99\"}" : ""
            return "histogram_quantile needs buckets, but \(name) is a \(metric.kind.rawValue)\(advice)"
        }

        return nil
    }
}

// MARK: Series without labels

extension RuleLint {
    /// Functions that pass a series that is always 0 through to their result.
    private static let keepsEmptySeries = keepsCounter.subtracting(["sum", "max", "avg", "topk", "quantile"])

    /// Returns the reason why a comparison is always true: Consul also exports each labeled gauge without labels, as 0,
    /// and agents export gauges that they never set as 0.
    private func emptySeries(meeting left: PromQL, _ sign: String, _ right: PromQL) -> String? {
        switch (left.kind, right.kind) {
        case (_, .number(let number)) where Self.holds(0, sign, number): emptySeries(in: left)
        case (.number(let number), _) where Self.holds(number, sign, 0): emptySeries(in: right)
        default: nil
        }
    }

    /// Describes the series without labels in the result of an expression; nil if there is none.
    private func emptySeries(in query: PromQL) -> String? {
        switch query.kind {
        case .selector(let selector):
            guard let name = selector.metric else { return nil }

            if let recording = recorded[name] {
                return selector.matchers.isEmpty ? recording.emptySeries : nil
            }

            guard let metric = catalog.agentMetric(name),
                metric.kind == .gauge,
                metric.firstReported != .use
            else {
                return nil
            }

            if let reason = unsetGauge(metric, selector, named: name) ?? idleAgents(for: selector) {
                return reason
            }

            guard
                // Certificate metrics have NaN in that series, not 0.
                !metric.name.hasSuffix(".expiry"),
                let label = metric.labels.first,
                !selector.matchers.contains(where: { $0.needsOne(of: metric.labels) })
            else {
                return nil
            }

            return "\(name) has an extra series without the label \(label) that is always 0; "
                + "use \(name){\(label)!=\"\"}"
        case .call(let function, let arguments) where ["rate", "irate", "increase", "delta"].contains(function):
            guard case .selector(let selector)? = arguments.first?.kind else { return nil }
            return idleAgents(for: selector)
        case .call(let function, let arguments) where Self.keepsEmptySeries.contains(function):
            return arguments.lazy.compactMap(emptySeries).first
        case .binary("or", let left, let right):
            return emptySeries(in: left) ?? emptySeries(in: right)
        case .number, .text, .call, .binary:
            return nil
        }
    }

    /// Describes the agents on which a gauge stays 0 because they never set it; nil if there are none, or if the
    /// selector may leave them out.
    private func unsetGauge(
        _ metric: Metric,
        _ selector: PromQL.VectorSelector,
        named name: String
    ) -> String? {
        guard !selector.matchers.contains(where: { $0.label == "instance" }) else { return nil }

        if metric.name == "agent.tls.cert.expiry", scraping.hasCertificates != true {
            return "\(name) is 0 on agents without a TLS certificate; compare (\(name) > 0)"
        }

        guard metric.scope == .leader, metric.labels.isEmpty else { return nil }

        if metric.name.hasPrefix("leader.replication.") {
            return "\(name) is 0 on every agent but the leader of a secondary datacenter; "
                + "compare max(\(name)) of that datacenter"
        }

        return "\(name) is 0 on agents that have never been leader; compare max(\(name))"
    }

    func recordedSource(_ name: String) -> String? {
        recorded[name]?.source
    }

    func recordedLabels(_ name: String) -> SeriesLabels? {
        recorded[name]?.labels
    }

    /// Returns a finding if no rule records the metric, but one records a similar name.
    private func misspelling(of selector: PromQL.VectorSelector) -> String? {
        guard let name = selector.metric,
            name.contains(":"),
            recorded[name] == nil,
            let suggestion = SpellingSuggestion.closest(name, among: recorded.keys.sorted())
        else {
            return nil
        }

        // Names such as errors:rate1m and errors:rate5m differ on purpose.
        if name.filter({ !$0.isNumber }) == suggestion.filter({ !$0.isNumber }) {
            return nil
        }

        return "no rule in these files records \(name); did you mean \(suggestion)?"
    }
}

extension PromQL.Matcher {
    /// True if only series with one of these labels match.
    fileprivate func needsOne(of labels: [String]) -> Bool {
        labels.contains(label) && needsValue
    }

    /// True if only series with this label match.
    fileprivate var needsValue: Bool { sign.hasPrefix("!") == value.isEmpty && value != ".*" }
}

extension Metric {
    /// True if this is the name of a summary's sum or count, which are counters.
    func hasPart(_ name: String) -> Bool {
        kind == .summary && (name.hasSuffix("_sum") || name.hasSuffix("_count"))
    }
}
