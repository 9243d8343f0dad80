// SPDX-License-Identifier: MIT

extension FakeConsul.Agent {
    /// Returns the current value of one of the agent's metrics. This needs no `telemetry` stanza, and sends no request.
    ///
    /// ```swift
    /// let healthy = try await server.metric("consul_autopilot_healthy")
    /// let milliseconds = try await server.metric("consul_raft_commitTime", labels: ["quantile": "0.99"])
    /// ```
    ///
    /// A counter is the total since the agent's process started. Read without labels, it is 0 before its first event.
    /// A timer has the quantiles 0.5, 0.9 and 0.99 of the last ten seconds, and totals with the suffixes `_count` and
    /// `_sum`. Inside `simulate`, set ``FakeConsul/FakeConsul/Options/simulatesTelemetry``.
    ///
    /// - Parameters:
    ///   - name: the name in Prometheus, or with dots as in Consul's documentation. It doesn't depend on the host's
    ///     name or on `metrics_prefix`.
    ///   - labels: enough labels to select one series. An empty value selects a series without that label.
    /// - Throws: ``FakeConsulError`` if the agent is dead or frozen, if it has no such metric or no value for it, or if
    ///   the labels don't match exactly one series.
    public func metric(_ name: String, labels: [String: String] = [:]) async throws(FakeConsulError) -> Double {
        try await transport.consul.metric(name, labels: labels, ofAgent: self.name)
    }
}

extension FakeConsul {
    fileprivate func metric(
        _ name: String,
        labels: [String: String],
        ofAgent agentName: String
    ) throws(FakeConsulError) -> Double {
        let host = try runningHost()
        let cluster = host.world.cluster
        let agent = cluster.agents[try number(ofAgent: agentName)]
        guard agent.configuration.isObserved else { throw host.failForMissingTelemetry(reading: name) }

        let state = cluster.links[agent.machine]
        guard state != .frozen else {
            throw FakeConsulError(.timedOut, "\(agentName) is frozen; resume it, or read \(name) from another agent")
        }
        guard state == .running, !host.world.stoppedAgents.contains(agent.number) else {
            let reason = "\(agentName) is not running; restart it, or read \(name) from another agent"
            throw FakeConsulError(.connectionRefused, reason)
        }
        return try cluster.metricValue(named: name, labels: labels, of: agent)
    }
}
