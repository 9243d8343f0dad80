// SPDX-License-Identifier: MIT

/// Sends metrics to statsd and DogStatsD over UDP, and to statsite over TCP (`consul lib/telemetry.go`).
///
/// The timers belong to the agent's process, so a dead or frozen agent sends nothing. Agents without such a collector
/// have no timers.
extension Cluster {
    /// go-metrics sends what it has buffered at this interval.
    private static let flushInterval = Duration.milliseconds(100)

    func startStatsd(of agent: Agent) {
        let telemetry = agent.configuration.telemetry
        guard telemetry.sendsMetrics, agent.configuration.isObserved else { return }

        let naming = originalGaugeNaming(of: agent)
        let sinks: [(address: String, isTCP: Bool, format: MetricsLine.Format)] = [
            (telemetry.statsiteAddress, true, .statsd(naming)),
            (telemetry.statsdAddress, false, .statsd(naming)),
            (telemetry.dogstatsdAddress, false, .dogstatsd(tags: telemetry.dogstatsdTags)),
        ]
        let buffers = sinks.filter { !$0.address.isEmpty }.map {
            let collector = MetricsCollector(address: $0.address, isTCP: $0.isTCP)
            return StatsdBuffer(for: collector, prefix: telemetry.metricsPrefix, format: $0.format)
        }

        agent.metrics.onEvent = { [weak machines, number = agent.number, incarnation = agent.incarnation] event in
            guard let machines else { return }

            for buffer in buffers {
                if buffer.isEmpty {
                    machines.schedule(at: machines.now + Self.flushInterval, on: MachineID(number)) { cluster in
                        guard cluster.agents[number].incarnation == incarnation else { return }
                        cluster.effects.append(.sendMetrics(agent: number, to: buffer.collector, buffer.takePackets()))
                    }
                }
                buffer.add(event)
            }
        }

        // The offset keeps the agents of a new cluster from overflowing a collector's socket together.
        scheduleReport(of: agent, after: Metrics.interval + .microseconds(agent.number), since: now)
    }

    /// Adds the periodic work, and the gauges that Consul would have set since `start`.
    private func scheduleReport(of agent: Agent, after delay: Duration, since start: Instant) {
        runAfter(delay, at: agent) { cluster in
            cluster.addPeriodicWork(of: agent)
            for (metric, reading) in cluster.gauges(in: cluster.gaugeSource(of: agent)) {
                let updated = reading.updated ?? cluster.now
                if updated >= start {
                    agent.metrics.onEvent?(MetricsEvent(key: MetricsKey(metric, reading.values), value: reading.value))
                }
            }
            cluster.scheduleReport(of: agent, after: Metrics.interval, since: cluster.now)
        }
    }
}
