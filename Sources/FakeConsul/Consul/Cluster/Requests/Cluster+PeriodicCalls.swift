// SPDX-License-Identifier: MIT

/// Logs the errors that `PeriodicCalls` would get. This must change nothing but logs and metrics.
extension Cluster {
    func logPeriodicCalls() {
        if let due = periodicCalls.statistics, due <= now {
            periodicCalls.statistics = logStatisticsErrors() ? now + AutopilotTracker.updateInterval : nil
        }
        if let due = periodicCalls.coordinates, due <= now {
            periodicCalls.coordinates = logCoordinateErrors() ? nextCoordinateRound : nil
        }
    }

    /// Every server polls all others that have not left (`consul agent/consul/stats_fetcher.go`).
    ///
    /// - Returns: True if a call has failed.
    private func logStatisticsErrors() -> Bool {
        var hasFailed = false
        for agent in serverAgents where links[agent.machine] == .running {
            for peer in serverAgents where peer !== agent && peer.identity.datacenter == agent.identity.datacenter {
                logAbandonedConnections(from: peer, of: agent)

                let failure = connectionFailure(from: agent, to: peer)
                let isSlow =
                    links.maxRoundTrip(between: agent.machine, and: peer.machine) > AutopilotTracker.updateInterval / 2
                guard failure != nil || isSlow else { continue }

                let status = membership.status(of: peer, seenBy: agent)
                guard status != .none, status != .left else { continue }

                hasFailed = true
                let dialErrors = failure == .refused ? [error(.refused, from: agent, to: peer).message] : []
                for error in dialErrors + ["context deadline exceeded"] {
                    let values: AgentLog.Values = ["server": peer.identity.nodeName, "error": error]
                    log(.warn, AgentLog.Line("agent", "error getting server health from server", values), of: agent)
                }
            }
        }
        return hasFailed
    }

    /// - Returns: True if a call has failed.
    private func logCoordinateErrors() -> Bool {
        var hasFailed = false
        for agent in agents where agent.isTracked && links[agent.machine] == .running {
            guard agent.coordinates?.isIdle == true, let (error, server) = writeFailure(at: agent) else { continue }

            hasFailed = true
            if let server {
                logFailedRPC("Coordinate.Update", error, to: server, of: agent)
            }
            if agent.server == nil {
                agent.metrics.count(.clientRPC, at: now)
                agent.metrics.count(.clientRPCFailed, server.map { [$0.identity.nodeName] } ?? [], at: now)
            }
            logCoordinateError(error, of: agent)
        }
        return hasFailed
    }

    func logCoordinateError(_ error: ConsulError, of agent: Agent) {
        guard agent.configuration.isObserved else { return }
        guard error.status == .forbidden, error.message.contains("Permission denied") else {
            return log(.error, AgentLog.Line("agent", "Coordinate update error", ["error": error.message]), of: agent)
        }

        // The error names the token. Resolving it again would change the agent's ACL cache.
        let accessor =
            error.message.contains("AccessorID '") ? error.message.split(separator: "'").dropFirst().first : nil
        let values: AgentLog.Values = ["accessorID": String(accessor ?? "anonymous token")]
        log(.warn, AgentLog.Line("agent", "Coordinate update blocked by ACLs", values), of: agent)
    }

    /// Returns the error that keeps an agent's writes from the leader, and the server that a client agent calls.
    private func writeFailure(at agent: Agent) -> (error: ConsulError, server: Agent?)? {
        if let server = agent.server {
            guard let number = server.raft.leader.flatMap({ agentsByServerID[$0] }) else {
                return (.noClusterLeader, nil)
            }
            guard number != agent.number else { return nil }

            let leader = agents[number]
            guard membership.canLookUp(leader, from: agent) else { return (.leaderNotTracked, nil) }
            return connectionFailure(from: agent, to: leader).map { (error($0, from: agent, to: leader), nil) }
        }

        // After a failure, the agent moves on to its next server. So the errors only last if all servers fail.
        var last: (error: ConsulError, server: Agent?) = (.noKnownServers, nil)
        for server in agent.servers.order.map({ agents[$0] }) {
            if let failure = connectionFailure(from: agent, to: server) {
                last = (error(failure, from: agent, to: server), server)
            } else if let failure = writeFailure(at: server) {
                last = (failure.error.withHopPrefix, server)
            } else {
                return nil
            }
        }
        return last
    }

    private func connectionFailure(from source: Agent, to target: Agent) -> TCPSocket.Failure? {
        guard links.passesBothWays(.rpc, between: source.machine, and: target.machine) else {
            return links.rejects(.rpc, from: source.machine, to: target.machine) ? .refused : .dialTimeout
        }

        return switch links[target.machine] {
        case .running: nil
        case .frozen: .timeout
        case .dead: .refused
        }
    }

    private func error(_ failure: TCPSocket.Failure, from source: Agent, to target: Agent) -> ConsulError {
        guard failure != .timeout else { return ConsulError.internal("EOF").withHopPrefix }

        let reason = failure.message(from: source.identity, to: target.identity, localPort: 0)
        return .internal("rpc error getting client: failed to get conn: " + reason)
    }
}
