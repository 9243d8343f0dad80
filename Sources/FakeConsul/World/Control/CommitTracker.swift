// SPDX-License-Identifier: MIT

/// Follows the committed state of each datacenter.
///
/// No single server has it at all times: followers lag, and a restarted server applies its log again. So this keeps the
/// store that was the first to apply the newest entry, even if its process has ended.
final class CommitTracker {
    /// Called when the first server has applied an entry.
    var onCommit: ((Agent, LogIndex, Term) -> Void)?

    private var newest: [String: (store: StateStore, index: LogIndex)] = [:]
    /// The term of each new leader, and the commit index at its election.
    private var elections: [Int: (term: Term, index: LogIndex)] = [:]

    init(_ cluster: Cluster) {
        for agent in cluster.serverAgents {
            if let server = agent.server, server.lastApplied >= index(at: agent) {
                newest[agent.identity.datacenter] = (server.store, server.lastApplied)
            }
        }

        cluster.addObserver { [weak self] in self?.record($1, in: $0) }
    }

    /// Returns nil if the datacenter has no servers.
    func store(of datacenter: String) -> StateStore? {
        newest[datacenter]?.store
    }

    private func index(at agent: Agent) -> LogIndex {
        newest[agent.identity.datacenter]?.index ?? 0
    }

    private func record(_ observation: Observation, in cluster: Cluster) {
        switch observation {
        case .became(let number, .leader, let term):
            elections[number] = (term, index(at: cluster.agents[number]))
        case .applied(let number, let index, let term):
            applied(index, term: term, by: cluster.agents[number])
        default:
            break
        }
    }

    private func applied(_ index: LogIndex, term: Term, by agent: Agent) {
        // A leader's first entry only reuses a committed index if the servers have lost data.
        var hasLostData = false
        if let election = elections[agent.number], election.term == term {
            elections[agent.number] = nil
            hasLostData = index <= election.index
        }

        if let server = agent.server, hasLostData || index > self.index(at: agent) {
            newest[agent.identity.datacenter] = (server.store, index)
            onCommit?(agent, index, term)
        }
    }
}
