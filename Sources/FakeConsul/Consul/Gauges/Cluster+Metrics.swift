// SPDX-License-Identifier: MIT

extension Cluster {
    /// Returns the metrics of the last complete interval, for `/v1/agent/metrics`.
    package func metricsSummary(of agent: Agent) -> MetricsSummary {
        addPeriodicWork(of: agent)
        let number = agent.metrics.latestInterval(at: now)
        var summary = MetricsSummary(start: Metrics.start(of: number))
        summary.prefix = agent.configuration.telemetry.metricsPrefix
        summary.gaugeNaming = gaugeNaming(of: agent)
        let keepsFirst = agent.identity.release.has(.expiryLabels)
        summary.hasNaN = agent.server?.expiryGauge.breaksJSON(at: now, keepsFirst: keepsFirst) ?? false
        summary.gauges = gauges(in: gaugeSource(of: agent)).compactMap { metric, reading in
            let isOld = reading.updated.map { $0 < summary.start } ?? false
            return isOld || reading.value.isNaN && !summary.hasNaN
                ? nil
                : (MetricsKey(metric, reading.values), reading.value)
        }

        summary.series = agent.metrics.all.compactMap { series in
            series.isAllowed ? series.aggregate(of: number).map { (series.key, $0) } : nil
        }
        return summary
    }

    func prometheusText(of agent: Agent) -> String? {
        let isShown = { [exposedMetrics] (metric: Metric) in
            exposedMetrics?.contains { $0 === metric } ?? true
        }
        let telemetry = agent.configuration.telemetry
        let retention = telemetry.prometheusRetentionTime
        guard retention > .zero else { return nil }

        addPeriodicWork(of: agent, where: isShown)
        let isServer = agent.server != nil
        let naming = gaugeNaming(of: agent)
        var prometheus = MetricsPrometheus(prefix: telemetry.metricsPrefix)
        let declared = { (metric: Metric) in
            metric.name == "agent.tls.cert.expiry" ? agent.certificateLabels : []
        }

        for metric in exposedMetrics ?? Metric.all
        where metric.isDeclared(onServer: isServer) && agent.metrics.exists(metric) {
            prometheus.declare(metric, labels: declared(metric))
        }

        let source = gaugeSource(of: agent)
        // Declared series do not expire.
        for (metric, reading) in gauges(in: source, where: isShown) {
            let stays = naming == .plain && reading.values == declared(metric) && metric.isDeclared(onServer: isServer)
            guard stays || now - (reading.updated ?? now) <= retention else { continue }
            prometheus.add(reading, of: metric, naming: naming)
        }

        for series in agent.metrics.all where series.count > 0 && isShown(series.key.metric) {
            let stays = series.key.labelValues.isEmpty && series.key.metric.isDeclared(onServer: isServer)
            guard stays || now - series.updated <= retention else { continue }
            prometheus.add(series, samples: series.samples(at: now))
        }

        for gauge in Gauge.process where isShown(gauge.metric) {
            prometheus.add(process: gauge.read(source), of: gauge.metric)
        }

        return prometheus.text
    }

    // MARK: Gauges

    /// Returns the names that the filter, statsd and statsite see.
    func originalGaugeNaming(of agent: Agent) -> GaugeNaming {
        let telemetry = agent.configuration.telemetry
        let isNamed = telemetry.hasSinks || agent.identity.release.has(.hostInGauges)
        return isNamed && !telemetry.disableHostname ? .host(agent.hostName) : .plain
    }

    /// Returns the names that the HTTP API shows.
    private func gaugeNaming(of agent: Agent) -> GaugeNaming {
        let naming = originalGaugeNaming(of: agent)
        return naming == .plain || agent.configuration.telemetry.dogstatsdAddress.isEmpty ? naming : .repeatedSuffix
    }

    func gauges(
        in source: GaugeSource,
        where isWanted: (Metric) -> Bool = { _ in true }
    ) -> [(metric: Metric, reading: Gauge.Reading)] {
        let naming = originalGaugeNaming(of: source.agent)
        let known = Gauge.ofConsul.filter { isWanted($0.metric) && source.agent.metrics.exists($0.metric) }
        return known.flatMap { gauge in
            gauge.read(source).compactMap { reading in
                let name = MetricsKey(gauge.metric, reading.values).name
                let isAllowed = source.agent.metrics.allows(naming.apply(to: name))
                return isAllowed ? (gauge.metric, reading) : nil
            }
        }
    }

    func gaugeSource(of agent: Agent) -> GaugeSource {
        sampleUsage(of: agent)
        return GaugeSource(
            cluster: self,
            agent: agent,
            runtime: runtimeGauges(of: agent),
            usage: agent.server?.usage.latest?()
        )
    }

    func runtimeGauges(of agent: Agent) -> RuntimeGauges {
        let store = agent.server?.store
        let objects = store.map { $0.catalog.nodes.count + $0.catalog.services.count + $0.kv.pairs.count } ?? 0
        return RuntimeGauges(
            objects: objects,
            openRequests: requests.open.count,
            startedAt: agent.startedAt,
            now: now
        )
    }

    /// Returns the server to which an agent has its gRPC connection; nil if it has none.
    func grpcServer(of agent: Agent) -> Agent? {
        let preferred = agent.streamConnections.servers[agent.identity.datacenter]?.first
        let current = agent.streamConnections.streams.isEmpty ? nil : preferred
        guard let number = current ?? (agent.server == nil ? agent.servers.first : agent.number) else { return nil }
        return [agent, agents[number]].allSatisfy { links[$0.machine] != .dead } ? agents[number] : nil
    }
}
