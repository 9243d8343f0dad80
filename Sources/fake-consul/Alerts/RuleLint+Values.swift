// SPDX-License-Identifier: MIT

import FakeConsul

/// Compares an alert's threshold with what the values of its metric mean.
extension RuleLint {
    typealias Finding = (kind: Warning.Kind, reason: String)

    func misreadValue(in rule: RuleFile.Rule) -> Finding? {
        Self.ignoredValue(in: rule.query) ?? wrongThreshold(in: rule.query) ?? Self.forgottenMember(in: rule)
    }

    /// The labels that have only a few values.
    static let labelValues = [
        "quantile": ["0.5", "0.9", "0.99"],
        "status": ExporterMetric.statuses,
        "network": ["lan", "wan"],
        "node_state": ["alive", "suspect", "dead", "left"],
        "server_type": ["internal", "external", "in-process"],
    ]

    // MARK: Thresholds

    /// A comparison of series with a number, which is on the right.
    private struct Threshold {
        let series: PromQL
        let sign: String
        let number: Double

        init?(_ query: PromQL) {
            guard case .binary(let written, let left, let right) = query.kind, PromQL.comparisons.contains(written)
            else {
                return nil
            }

            switch (left.kind, right.kind) {
            case (_, .number(let value)): (series, sign, number) = (left, written, value)
            case (.number(let value), _): (series, sign, number) = (right, PromQL.mirrored(written), value)
            default: return nil
            }
        }
    }

    private func wrongThreshold(in query: PromQL) -> Finding? {
        if let threshold = Threshold(query), !Self.holds(0, threshold.sign, threshold.number),
            let reason = Self.selector(in: threshold.series, through: Self.keepsZero).flatMap(unusedStatus)
        {
            return (.neverFires, reason)
        }
        if let threshold = Threshold(query), let name = Self.selector(in: threshold.series)?.metric {
            return outOfRange(threshold, of: name) ?? wrongUnit(threshold, of: name)
                ?? wrongEquality(threshold, of: name)
        }
        if let threshold = Threshold(query), let name = nonnegativeValue(in: threshold.series),
            let finding = Self.outOfRange(threshold, 0...Double.infinity, "\(name) is never negative")
        {
            return finding
        }

        guard case .binary(let sign, let left, let right) = query.kind else { return nil }

        for (side, other) in [(left, right), (right, left)] where sign == "-" || PromQL.comparisons.contains(sign) {
            if case .call("time", _) = other.kind, let name = Self.selector(in: side)?.metric,
                catalog.agentMetric(name) != nil, name.hasSuffix("_expiry")
            {
                return (.mayNotWork, "\(name) is the number of seconds left, not a timestamp; remove time()")
            }
        }

        // A comparison that is always true can still select series for the other operand.
        let finding = [left, right].compactMap(wrongThreshold).first { $0.kind != .alwaysFires }
        return finding.map { sign == "and" ? $0 : (.mayNotWork, $0.reason) }
    }

    /// Functions whose result is within the range of their argument.
    static let keepsRange: Set<String> = [
        "min", "max", "avg", "min_over_time", "max_over_time", "avg_over_time", "last_over_time",
    ]

    /// Returns the selector whose values an expression yields, looking through the given functions.
    static func selector(in query: PromQL, through names: Set<String> = keepsRange) -> PromQL.VectorSelector? {
        switch query.kind {
        case .selector(let selector): selector
        case .call(let name, let arguments) where names.contains(name):
            arguments.first.flatMap { selector(in: $0, through: names) }
        default: nil
        }
    }

    private func range(of name: String) -> (values: ClosedRange<Double>, meaning: String)? {
        guard recordedLabels(name) == nil else { return nil }

        if Self.isFlag(name) {
            return (0...1, "always 0 or 1")
        }
        if catalog.exporterMetric(name) != nil, ["_info", "_tag", "_checks"].contains(where: name.hasSuffix) {
            return (1...1, "always 1")
        }
        if catalog.exporterMetric(name) != nil, name.hasSuffix("_member_status") {
            return (1...4, "1 (alive), 2 (leaving), 3 (left) or 4 (failed)")
        }

        if let exported = catalog.exporterMetric(name), exported != .value {
            return (0...Double.infinity, "never negative")
        }

        guard let metric = catalog.agentMetric(name), !name.hasSuffix("_expiry") else { return nil }

        if metric.name == "memberlist.health.score" {
            return (0...7, "from 0 (healthy) to 7")
        }
        if name.hasSuffix("_saturation") {
            return (0...1, "a fraction from 0 to 1")
        }
        return name.hasSuffix("_percent") ? (0...100, "from 0 to 100") : (0...Double.infinity, "never negative")
    }

    private func outOfRange(_ threshold: Threshold, of name: String) -> Finding? {
        guard let (values, meaning) = range(of: name) else { return nil }
        // A series that is always 1 can still appear and vanish.
        guard values != 1...1 || !Self.holds(1, threshold.sign, threshold.number) else { return nil }
        return Self.outOfRange(threshold, values, "\(name) is \(meaning)")
    }

    private static func outOfRange(_ threshold: Threshold, _ values: ClosedRange<Double>, _ reason: String) -> Finding?
    {
        let candidates = [values.lowerBound, values.upperBound, threshold.number].filter { values.contains($0) }
        let results = Set(candidates.map { Self.holds($0, threshold.sign, threshold.number) })
        guard results.count == 1 else { return nil }
        return (results == [true] ? .alwaysFires : .neverFires, reason)
    }

    /// Names the metric or the function because of which an expression can't be negative.
    private func nonnegativeValue(in query: PromQL) -> String? {
        switch query.kind {
        case .selector(let selector):
            return selector.metric.flatMap { range(of: $0) == nil ? nil : $0 }
        case .call(let name, let arguments) where ["rate", "irate", "increase", "changes", "resets"].contains(name):
            return arguments.first.flatMap(nonnegativeValue).map { "\(name) of \($0)" }
        case .call(let name, let arguments) where Self.keepsRange.contains(name) || name.hasPrefix("sum"):
            return arguments.first.flatMap(nonnegativeValue)
        default:
            return nil
        }
    }

    /// Returns a finding if a comparison expects an idle summary to be 0.
    private func wrongEquality(_ threshold: Threshold, of name: String) -> Finding? {
        guard let metric = metricWithNaN(name), metric.typicalMilliseconds > 0 || metric.scope == .leader,
            ["==", "!="].contains(threshold.sign)
        else {
            return nil
        }

        let advice = metric.kind == .summary ? "compare rate(\(name)_count[5m])" : "compare it with <"
        return (.mayNotWork, "\(name) is NaN while an agent has no recent value, which equals no number; \(advice)")
    }

    /// Returns a finding if a threshold looks like days instead of seconds, or like seconds instead of milliseconds.
    private func wrongUnit(_ threshold: Threshold, of name: String) -> Finding? {
        if catalog.agentMetric(name) != nil, name.hasSuffix("_expiry"), threshold.sign.hasPrefix("<"),
            (2...365).contains(threshold.number)
        {
            return (.mayNotWork, "\(name) is in seconds, so this threshold leaves no time to react")
        }

        guard let metric = catalog.agentMetric(name), !metric.hasPart(name), threshold.sign.hasPrefix(">"),
            threshold.number > 0, threshold.number <= 1,
            metric.typicalMilliseconds > 1 || metric.name == "raft.leader.lastContact"
        else {
            return nil
        }
        return (.mayNotWork, "\(name) is in milliseconds, so a healthy cluster exceeds this threshold")
    }

    /// Returns a finding if an alert waits for longer than memberlist counts a member that is not alive.
    private static func forgottenMember(in rule: RuleFile.Rule) -> Finding? {
        let name = "consul_memberlist_node_instances"
        guard let threshold = Threshold(rule.query), !holds(0, threshold.sign, threshold.number),
            let selector = selector(in: threshold.series, through: ["sum", "min", "max", "avg"]),
            selector.metric == name, !selector.allows("alive", for: "node_state"),
            rule.forDuration >= .seconds(selector.allows("wan", for: "network") ? 180 : 120)
        else {
            return nil
        }

        let advice = "compare node_state=\"alive\" with the number of agents"
        return (.mayNotWork, "\(name) counts a failed member only for about a minute; \(advice)")
    }

    // MARK: Metrics that are 0 or 1

    private static let flagMetrics: Set<String> = [
        "up", "consul_up", "consul_health_node_status", "consul_health_service_status", "consul_raft_leader",
        "consul_catalog_service_node_healthy", "consul_server_isLeader", "consul_autopilot_healthy",
        "consul_peering_healthy", "consul_consul_peering_healthy", "consul_leaf_certs_cert_renewal_failure",
    ]

    /// Returns a finding if an alert has the same result whether such a metric is 0 or 1.
    private static func ignoredValue(in query: PromQL) -> Finding? {
        if let name = flagMetric(query) {
            return (.alwaysFires, "\(name) also exists while it is 0; compare it with 0 or 1")
        }
        if case .call("bool", _) = query.kind {
            return (.alwaysFires, "a comparison with bool returns 0 instead of nothing; remove bool")
        }

        guard case .binary(let sign, let left, let right) = query.kind,
            case .number(let number) = right.kind,
            PromQL.comparisons.contains(sign)
        else {
            return nil
        }

        if let name = flagMetric(left), holds(0, sign, number) == holds(1, sign, number) {
            return (holds(0, sign, number) ? .alwaysFires : .neverFires, "\(name) is always 0 or 1")
        }

        guard case .call("count", let arguments) = left.kind else { return nil }

        if sign == "==" && number == 0 || sign.hasPrefix("<") && !holds(1, sign, number) {
            return (.neverFires, "count returns nothing instead of 0; use absent")
        }
        if let name = arguments.first.flatMap(flagMetric), sign.hasPrefix(">"), holds(1, sign, number) {
            return (.alwaysFires, "count also counts the series of \(name) that are 0; use sum")
        }
        return nil
    }

    private static func flagMetric(_ query: PromQL) -> String? {
        guard case .selector(let selector) = query.kind, let name = selector.metric else { return nil }
        return isFlag(name) && !selector.isOfMaintenanceCheck ? name : nil
    }

    private static func isFlag(_ name: String) -> Bool {
        flagMetrics.contains(name) || name.hasPrefix("consul_leader_replication_") && name.hasSuffix("_status")
    }
}

extension PromQL.VectorSelector {
    func allows(_ value: String, for label: String) -> Bool {
        matchers.allSatisfy { $0.label != label || $0.matches(value) }
    }
}
