// SPDX-License-Identifier: MIT

/// Destroys sessions whose TTL has expired (`consul agent/consul/session_ttl.go invalidateSession`).
///
/// A server that fails to commit the deletion keeps retrying, even if it is no longer the leader. If it is the leader
/// again during one of these attempts, the session is destroyed, even if its client has renewed it in the meantime.
extension Cluster {
    private static let maxInvalidationAttempts = 6
    /// The delay after the first attempt. It doubles with each attempt.
    private static let firstInvalidationDelay = Duration.seconds(10)

    func invalidate(session id: String, on agent: Agent, _ server: Server) {
        guard links[agent.machine] == .running else { return }

        server.pendingInvalidations += 1
        invalidate(session: id, on: agent, attempt: 1, since: now)
    }

    private func invalidate(session id: String, on agent: Agent, attempt: Int, since start: Instant) {
        let finish = { (cluster: Cluster) in
            agent.server?.pendingInvalidations -= 1
            agent.metrics.measure(.sessionInvalidate, since: start, at: cluster.now)
        }

        // The timer outlives a session that has ended with its node or a check, and was counted then.
        let exists = agent.server?.store.sessions[id] != nil
        let command = Command.session(.delete(id: id))
        propose(command, on: agent) { cluster, outcome in
            guard case .failure(let error) = outcome else {
                cluster.journal.recordLostSessions(exists ? 1 : 0)
                return finish(cluster)
            }

            let reason = String(error.message.dropFirst(command.failurePrefix.count))
            cluster.log(
                .error,
                AgentLog.Line("agent.server", "Invalidation failed", ["error": reason]),
                of: agent
            )

            guard attempt < Self.maxInvalidationAttempts else { return finish(cluster) }

            cluster.runAfter(Self.firstInvalidationDelay * (1 << (attempt - 1)), at: agent) { cluster in
                guard agent.server?.store.sessions[id] != nil else { return finish(cluster) }
                cluster.invalidate(session: id, on: agent, attempt: attempt + 1, since: start)
            }
        }
    }
}
