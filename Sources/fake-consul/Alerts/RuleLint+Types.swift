// SPDX-License-Identifier: MIT

import FakeConsul

/// Checks that functions and comparisons make sense for the type of their metric.
extension RuleLint {
    /// Returns the scraped metric whose values an expression yields, also through recording rules.
    func source(of query: PromQL) -> String? {
        guard let name = Self.selector(in: query, through: Self.keepsRange.union(["sum"]))?.metric else { return nil }
        return recordedLabels(name) == nil ? name : recordedSource(name)
    }

    /// Returns a finding if a call of a function or an aggregation doesn't fit its argument.
    func wrongType(in call: PromQL) -> String? {
        guard case .call(let function, let arguments) = call.kind, let argument = arguments.first,
            let name = source(of: argument), let kind = catalog.kind(ofSeries: name)
        else {
            return nil
        }

        switch (function, kind) {
        case ("rate", .summary), ("irate", .summary), ("increase", .summary), ("resets", .summary):
            return "\(function) needs a counter, but \(name) has the quantiles of a summary; use \(name)_count"
        case ("rate", .gauge), ("irate", .gauge), ("increase", .gauge):
            guard !catalog.onlyGrows(series: name) else { return nil }
            return "\(function) needs a counter, but \(name) is a gauge; use delta, deriv or changes"
        case ("rate", .counter), ("irate", .counter), ("increase", .counter):
            guard case .call("sum", _) = argument.kind else { return nil }
            return "the sum of \(name) falls when one agent restarts; apply \(function) before sum"
        case ("delta", .counter), ("idelta", .counter), ("deriv", .counter), ("predict_linear", .counter),
            ("sum_over_time", .counter):
            return "\(function) needs a gauge, but \(name) is a counter; use increase or rate"
        case ("sum", _), ("avg", _), ("stddev", _), ("sum_over_time", .summary), ("avg_over_time", .summary):
            guard case .selector(let selector) = argument.kind, selector.metric == name else { return nil }
            guard spreadsNaN(call, function, selector) else { return nil }

            let alternative = function.hasSuffix("_over_time") ? "max_over_time" : "max"
            return "\(name) is NaN while an agent has no recent value, and then so is \(function); use \(alternative)"
        default:
            return nil
        }
    }

    private func spreadsNaN(_ call: PromQL, _ function: String, _ selector: PromQL.VectorSelector) -> Bool {
        guard let name = selector.metric, let metric = metricWithNaN(name) else { return false }

        // Raft and gossip work all the time.
        let isContinuous = ["raft.", "memberlist.", "serf."].contains(where: metric.name.hasPrefix)
        if function.hasSuffix("_over_time") {
            return !isContinuous
        }

        let isSeparate = { (label: String) in
            selector.matchers.contains { $0.label == label }
                || call.clauses.contains { ($0.word == .by) == $0.labels.contains(label) }
        }
        let isOfOneAgent = ["instance", "pod", "node", "host"].contains { label in
            isSeparate(label) && (label == "instance" || call.clauses.first?.word != .without)
        }
        let skipsFollowers = metric.kind == .gauge && metric.labels.contains(where: isSeparate)
        return !isOfOneAgent && !skipsFollowers && (metric.scope == .leader || !isContinuous)
    }

    /// Returns the metric if a series of this name is NaN on an idle agent or on a follower.
    func metricWithNaN(_ name: String) -> Metric? {
        guard let metric = catalog.agentMetric(name) else { return nil }
        return catalog.kind(ofSeries: name) == .summary || metric.name.hasSuffix("-ca.expiry") ? metric : nil
    }
}

extension MetricCatalog {
    /// The suffixes of gauges that only grow, so that they have a rate.
    private static let growingGauges = [
        "_index", "_total_gc_pause_ns", "_total_gc_runs", "_malloc_count", "_free_count", "_uptime", "_pageAlloc",
        "_pageCount", "_time_seconds", "_catalog_kv",
    ]

    /// Returns true for a counter, and for a gauge that behaves like one.
    func onlyGrows(series name: String) -> Bool {
        let kind = kind(ofSeries: name)
        return kind == .counter || kind == .gauge && Self.growingGauges.contains(where: name.hasSuffix)
    }
}
