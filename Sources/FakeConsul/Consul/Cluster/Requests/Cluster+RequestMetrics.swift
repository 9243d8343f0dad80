// SPDX-License-Identifier: MIT

/// Counts and times requests.
extension Cluster {
    func measure(_ caller: Caller, isError: Bool = false) {
        let agent = caller.agent
        guard agent.configuration.isObserved else { return }

        let method = caller.client?.method ?? .get
        let isRead = method == .get || method == .head

        // For a write, 2.1 ms is the typical work of a real agent, including the log entry.
        agent.metrics.measure(caller.metric, since: caller.startedAt, work: isRead ? nil : 2.1, at: now)
        if let call = caller.catalogCall {
            // Consul does not count errors of requests that list nodes.
            let name = call == "catalog_connect_service_nodes" ? "catalog_service_nodes" : call
            if !isError {
                agent.metrics.count(.clientAPISuccess, [name, agent.identity.nodeName], at: now)
            } else if name != "catalog_nodes" {
                agent.metrics.count(.clientAPIError, [name, agent.identity.nodeName], at: now)
            }
        }

        logFinished(caller)
    }

    /// Counts and times a read that a server has executed.
    ///
    /// - Parameter times: the number of callers that share the read.
    func count(_ reply: Reply, to read: Read, from agent: Agent, requestedAt start: Instant, times: Int = 1) {
        if let metric = read.metric {
            agent.metrics.measure(metric, since: start, at: now)
        }

        guard let lookup = reply.lookup else { return }

        for _ in 0..<times {
            lookup.count(on: agent, at: now)
        }
    }

    /// Counts the accesses to the cached root certificates of the mesh. Servers cache them when they see their first
    /// leader.
    func countRoots(of agent: Agent) {
        let type = "connect-ca-root"
        guard agent.configuration.isObserved, agent.configuration.connect.isEnabled,
            !agent.metrics.hasCounted(.cacheMissNew, [type])
        else {
            return
        }

        countCached(type, isHit: false, at: agent)
        agent.metrics.count(.cacheMissBlock, [type], at: now)
        agent.metrics.count(.cacheHit, [type], by: 3, at: now)
    }

    func countCached(_ type: String, isHit: Bool, at agent: Agent) {
        if isHit {
            return agent.metrics.count(.cacheHit, [type], at: now)
        }
        agent.metrics.count(.cacheMissNew, [type], at: now)
        agent.metrics.count(.cacheFetchSuccess, ["false"], at: now)
        agent.metrics.count(.cacheTypeFetchSuccess, [type, "false"], at: now)
    }

    func logFinished(_ caller: Caller) {
        guard let client = caller.client, isDebugLoggingEnabled(caller.agent) else { return }
        let latency = AgentLog.Line.Value(
            name: "latency",
            content: GoDuration.format(now - caller.startedAt)
        )
        log(.debug, line("Request finished", of: caller, client, latency), of: caller.agent)
    }

    func logRequestError(_ error: ConsulError, _ caller: Caller) {
        guard caller.agent.configuration.isObserved else { return }
        guard let client = caller.client else { return }
        let reason = AgentLog.Line.Value(name: "error", content: error.message)
        log(.error, line("Request error", of: caller, client, reason), of: caller.agent)
    }

    private func line(
        _ message: String,
        of caller: Caller,
        _ client: Caller.Client,
        _ outcome: AgentLog.Line.Value
    ) -> AgentLog.Line {
        var line = AgentLog.Line(
            "agent.http",
            message,
            [
                "method": client.method.name,
                "url": Redaction.url(path: caller.path, query: caller.query),
                "from": client.address,
            ]
        )

        line.values.append(outcome)
        return line
    }

    /// Returns true if debug lines are logged or streamed. Formatting one often costs more than the request itself.
    private func isDebugLoggingEnabled(_ agent: Agent) -> Bool {
        if agent.requests.logsEachRequest {
            return true
        }

        return agent.streams.contains { stream in
            guard case .log(let least, _) = stream.source else { return false }
            return least <= .debug
        }
    }
}
