// SPDX-License-Identifier: MIT

/// Lagging servers, which apply committed entries late.
extension Cluster {
    /// Holds back committed entries on a follower that lags.
    ///
    /// - Returns: false if the entries must be applied now.
    func holdBack(_ range: ClosedRange<LogIndex>, on agent: Agent, _ server: Server) -> Bool {
        guard agent.faults.lags || now < server.replayEnd || !server.backlog.isEmpty,
            !server.raft.isLeader
        else {
            return false
        }

        server.backlog.append(upTo: range.upperBound, at: now)
        runAfter(
            max(
                agent.faults.lagTime,
                server.replayEnd > now ? server.replayEnd - now : .zero
            ),
            at: agent
        ) { cluster in cluster.releaseBacklog(of: agent) }

        return true
    }

    /// Applies entries that have been held back for long enough. If the server no longer lags or has become the leader,
    /// applies all of them.
    func releaseBacklog(of agent: Agent) {
        guard let server = agent.server,
            !server.backlog.isEmpty,
            links[agent.machine] == .running
        else {
            return
        }

        if now < server.replayEnd, !server.raft.isLeader {
            return
        }

        var due = server.backlog.last
        if agent.faults.lags, !server.raft.isLeader {
            due = server.backlog.index(committedBefore: now - agent.faults.lagTime)
            let behind = LogIndex(agent.faults.lagEntries)
            due = min(due, server.raft.commitIndex > behind ? server.raft.commitIndex - behind : 0)
        }

        if due > server.lastApplied {
            var callbacks: [(Cluster) -> Void] = []
            applyNow((server.lastApplied + 1)...due, on: agent, server, &callbacks)
            for callback in callbacks {
                callback(self)
            }
        }

        server.backlog.applied(upTo: server.lastApplied)
    }
}
