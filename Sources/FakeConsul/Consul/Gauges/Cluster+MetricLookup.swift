// SPDX-License-Identifier: MIT

/// Reads one value for a test. It leaves out the zeros that Prometheus shows for gauges without a value.
extension Cluster {
    private static let metricsByName = Dictionary(
        Metric.all.flatMap { metric in metric.prometheusNames().map { ($0, metric) } }
    ) { first, _ in first }

    func metricValue(named name: String, labels: [String: String], of agent: Agent) throws(FakeConsulError) -> Double {
        membership.track(agent)
        let flatName = MetricsPrometheus.flat(name)
        let metric = try metric(named: flatName, of: agent)
        if let reason = reasonForAbsence(of: metric, named: flatName, at: agent) {
            throw FakeConsulError("\(agent.name) has no metric \(name): \(reason)")
        }

        let samples = exposition(of: metric, at: agent).samples(named: flatName)
        guard !samples.isEmpty else {
            let isTotal = metric.kind == .counter || metric.kind == .summary && Self.metricsByName[flatName] == nil
            guard isTotal, labels.isEmpty else {
                throw FakeConsulError(
                    "\(agent.name) has not reported \(name) yet; cause its event, advance the clock, or read the leader"
                )
            }
            return 0
        }

        let knownLabels = Set(metric.labels + samples.flatMap { $0.labels.map(\.name) })
        let matches = samples.filter { sample in
            labels.allSatisfy { name, value in
                knownLabels.contains(name) && value == (sample.labels.first { $0.name == name }?.value ?? "")
            }
        }
        guard matches.count == 1 else {
            let choices = (matches.isEmpty ? samples : matches).map { Self.literal($0.labels, names: knownLabels) }
            let list = choices.sorted().prefix(20).joined(separator: ", ")
            throw FakeConsulError("\(matches.count) series of \(name) match on \(agent.name); use the labels \(list)")
        }

        guard !matches[0].value.isNaN else {
            let advice =
                metric.kind == .summary
                ? "it has no samples from the last ten seconds; read \(name)_count or \(name)_sum" : "read the leader"
            throw FakeConsulError("\(name) is NaN on \(agent.name): \(advice)")
        }
        return matches[0].value
    }

    private func metric(named name: String, of agent: Agent) throws(FakeConsulError) -> Metric {
        func find(in metrics: [String: Metric]) -> Metric? {
            let suffix = ["_count", "_sum"].first(where: name.hasSuffix) ?? ""
            let summary = metrics[String(name.dropLast(suffix.count))]
            return metrics[name] ?? (summary?.kind == .summary ? summary : nil)
        }

        var metrics = Self.metricsByName
        if let metric = find(in: metrics) {
            return metric
        }

        // Some names contain a value, such as a server's ID.
        addPeriodicWork(of: agent)
        for series in agent.metrics.all {
            metrics[MetricsPrometheus.flat("consul." + series.key.name)] = series.key.metric
        }
        if let metric = find(in: metrics) {
            return metric
        }

        let hint = SpellingSuggestion.hint(for: name, among: metrics.keys.sorted())
        let example = "; use a name of Consul's telemetry, such as consul_autopilot_healthy"
        throw FakeConsulError("unknown metric \(GoQuote.quote(name))\(hint ?? example)")
    }

    private func reasonForAbsence(of metric: Metric, named name: String, at agent: Agent) -> String? {
        switch (metric.scope, agent.identity.isServer) {
        case (.servers, false), (.leader, false): return "only servers report it, so read a server"
        case (.clients, true): return "only client agents report it, so read one of them"
        case (.unused, _): return "Consul never sets it"
        default: break
        }

        guard metric.isSimulated else { return "fake-consul doesn't simulate its events" }

        let formats: [(prefix: String, format: LogFormat)] = [
            ("raft.boltdb.", .boltDB), ("raft.wal.", .wal), ("raft.logstore.", .wal),
        ]
        if formats.contains(where: { metric.name.hasPrefix($0.prefix) && $0.format != logFormat(of: agent) }) {
            return "the agent doesn't use that Raft log store"
        }
        guard agent.metrics.exists(metric) else { return "Consul \(agent.identity.release) doesn't have it" }

        let ownName = metric.names.first { name.hasPrefix(MetricsPrometheus.flat("consul." + $0)) } ?? metric.name
        let naming = metric.kind == .gauge ? originalGaugeNaming(of: agent) : .plain
        let isAllowed = metric.isProcessMetric || agent.metrics.allows(naming.apply(to: ownName))
        return isAllowed ? nil : "it is filtered out; allow it in telemetry.prefix_filter"
    }

    private func exposition(of metric: Metric, at agent: Agent) -> MetricsPrometheus {
        var prometheus = MetricsPrometheus()
        addPeriodicWork(of: agent) { $0 === metric }
        for series in agent.metrics.all where series.key.metric === metric {
            prometheus.add(series, samples: series.samples(at: now))
        }

        let source = gaugeSource(of: agent)
        for (_, reading) in gauges(in: source, where: { $0 === metric }) {
            prometheus.add(reading, of: metric, naming: .plain)
        }
        for gauge in Gauge.process where gauge.metric === metric {
            prometheus.add(process: gauge.read(source), of: metric)
        }
        return prometheus
    }

    /// Returns the Swift literal that selects a series.
    private static func literal(_ labels: [MetricsPrometheus.Label], names: Set<String>) -> String {
        let pairs = names.sorted().map { name in
            "\(GoQuote.quote(name)): \(GoQuote.quote(labels.first { $0.name == name }?.value ?? ""))"
        }
        return pairs.isEmpty ? "[:]" : "[\(pairs.joined(separator: ", "))]"
    }
}
