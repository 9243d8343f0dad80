// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness

/// Inspects the agents directly, because requests would take time and change metrics.
extension ClusterLab {
    func isRunning(_ agent: Int) -> Bool {
        cluster.links[MachineID(agent)] == .running
    }

    /// The servers whose processes are running.
    var liveServers: [Int] { servers.filter(isRunning) }

    /// Returns the leader according to a server, as `/v1/status/leader` reports it, or nil.
    func leader(seenBy server: Int) -> Int? {
        guard let leader = cluster.agents[server].server?.raft.leader else { return nil }
        return cluster.agentsByServerID[leader]
    }

    /// The live server with the highest term that considers itself the leader; nil if there is none.
    var leader: Int? {
        let leaders = liveServers.filter { cluster.agents[$0].server?.isLeader == true }
        return leaders.max { term(of: $0) < term(of: $1) }
    }

    func term(of server: Int) -> Term {
        cluster.agents[server].server?.raft.term ?? 0
    }

    /// Returns the leader that all of these servers see, or nil if they disagree.
    func agreedLeader(of servers: [Int]) -> Int? {
        guard let first = servers.first, let leader = leader(seenBy: first) else { return nil }
        let isLeading = cluster.agents[leader].server?.isLeader == true && isRunning(leader)
        return isLeading && servers.allSatisfy { self.leader(seenBy: $0) == leader } ? leader : nil
    }

    func status(of member: Int, seenBy observer: Int) -> Member.Status {
        cluster.membership.status(of: cluster.agents[member], seenBy: cluster.agents[observer])
    }

    /// Returns true if a member counts as failed or gone for an observer.
    func isLost(_ member: Int, for observer: Int) -> Bool {
        [.failed, .left].contains(status(of: member, seenBy: observer))
    }

    var allAgree: Bool { agreedLeader(of: Array(servers)) != nil }

    /// Returns the status of an agent's serfHealth check in a server's catalog, or nil if the check is missing.
    func serfHealth(of agent: Int, at server: Int) -> HealthStatus? {
        let name = cluster.agents[agent].identity.nodeName
        return cluster.agents[server].server?.store.catalog.check(HealthCheck.serfHealthID, onNode: name)?.value.status
    }

    func isInCatalog(_ agent: Int, at server: Int) -> Bool {
        let name = cluster.agents[agent].identity.nodeName
        return cluster.agents[server].server?.store.catalog.node(named: name) != nil
    }

    func hasService(_ id: String, of agent: Int, at server: Int) -> Bool {
        let name = cluster.agents[agent].identity.nodeName
        return cluster.agents[server].server?.store.catalog.service(id, onNode: name) != nil
    }

    /// Returns true if a server is a voter in the leader's latest configuration.
    func isVoter(_ server: Int) -> Bool {
        guard let leader,
            let raft = cluster.agents[leader].server?.raft,
            let id = cluster.agents[server].server?.raft.id
        else {
            return false
        }

        return raft.membership.latest.servers.contains { $0.id == id && $0.suffrage == .voter }
    }

    /// The index that a server has applied.
    func applied(_ server: Int) -> LogIndex {
        cluster.agents[server].server?.lastApplied ?? 0
    }

    /// True if all running agents see each other as alive.
    var allSeeAllAlive: Bool {
        let live = agents.filter(isRunning)
        return live.allSatisfy { observer in
            // Serf can list a live member as leaving for good.
            live.allSatisfy { [.alive, .leaving].contains(status(of: $0, seenBy: observer)) }
        }
    }

    /// True if all running servers know the same leader, have applied all committed entries, and have equal states.
    var hasConverged: Bool {
        guard let leader = agreedLeader(of: liveServers),
            let raft = cluster.agents[leader].server?.raft,
            raft.commitIndex == raft.log.lastIndex,
            liveServers.allSatisfy({ applied($0) == raft.commitIndex })
        else {
            return false
        }

        return Set(liveServers.map { digest(of: $0) }).count == 1
    }

    /// A hash of a server's whole state.
    func digest(of server: Int) -> UInt64 {
        cluster.agents[server].server?.store.digest ?? 0
    }

    /// Waits until a new cluster has converged and all agents are in the catalog. Then waits a random extra time, so
    /// that timers have no fixed phase relative to the test.
    func settle(_ more: ClosedRange<Int> = 3_000...13_000) {
        wait(.seconds(120), every: .milliseconds(100)) {
            guard let leader = agreedLeader(of: liveServers) else { return false }
            return agents.allSatisfy { serfHealth(of: $0, at: leader) == .passing } && allSeeAllAlive
        }
        run(for: .milliseconds(more.lowerBound + Int(random.below(UInt64(more.count)))))
    }
}
