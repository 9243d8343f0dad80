// SPDX-License-Identifier: MIT

/// Whether a cluster is ready for a test's next step.
extension Cluster {
    /// The names of the datacenters, in the order of their agents.
    var datacenterNames: [String] { serverAgents.map(\.identity.datacenter).unique }

    /// Returns the datacenter with this name, or the first one for nil.
    func datacenter(named name: String?) throws(FakeConsulError) -> String {
        guard let name else { return agents[0].identity.datacenter }
        guard agents.contains(where: { $0.identity.datacenter == name }) else {
            let known = datacenterNames.joined(separator: ", ")
            throw FakeConsulError("unknown datacenter \(GoQuote.quote(name)); the simulation has \(known)")
        }
        return name
    }

    /// Returns the leader of a datacenter if it can commit writes: it has replayed its log, and reaches a quorum.
    func readyLeader(of datacenter: String) -> Agent? {
        guard let leader = runningLeader(of: datacenter), let server = leader.server, !server.isReplaying,
            server.raft.transfer == nil,
            reachesQuorum(leader, where: { isReachable($0, by: leader) })
        else { return nil }

        // A server in a later term is about to depose it.
        let isChallenged = servers(of: datacenter).contains { other in
            isReachable(other, by: leader) && hasVote(other) && (other.server?.raft.term ?? 0) > server.raft.term
        }
        return isChallenged ? nil : leader
    }

    /// Returns true if a datacenter will have a leader although no fault ends.
    func canElectLeader(of datacenter: String) -> Bool {
        servers(of: datacenter).contains { server in
            links[server.machine] == .running
                && reachesQuorum(server) { links.isReliable(between: server.machine, and: $0.machine) }
        }
    }

    /// Returns true if an agent's writes reach a leader without delay.
    func reachesLeader(_ agent: Agent) -> Bool {
        readyLeader(of: agent.identity.datacenter).map { $0 === agent || isReachable($0, by: agent) } ?? false
    }

    /// True if the cluster works, and can survive the next crash. A server that was down returns without its vote.
    var hasRecovered: Bool {
        guard faults.restarts.isEmpty else { return false }

        return datacenterNames.allSatisfy { datacenter in
            let servers = servers(of: datacenter).filter { !isDownAsInSource($0) }
            guard let catalog = readyLeader(of: datacenter)?.server?.store.catalog,
                servers.allSatisfy({ hasVote($0) && $0.server?.knowsLeader == true })
            else { return false }

            // An agent that has restarted must find the servers again, and its node can't have sessions until then.
            let running = agents.filter { $0.identity.datacenter == datacenter && links[$0.machine] != .dead }
            return running.allSatisfy { agent in
                let health = catalog.check(HealthCheck.serfHealthID, onNode: agent.identity.nodeName)?.value.status
                return health == .passing && servers.allSatisfy { $0 === agent || membership.isReached($0, by: agent) }
            }
        }
    }

    /// True if a server hasn't applied an entry that its leader has applied.
    var hasLaggingFollower: Bool {
        serverAgents.contains { agent in
            let leader = runningLeader(of: agent.identity.datacenter)
            guard links[agent.machine] == .running, let own = agent.server, let newest = leader?.server else {
                return false
            }
            return own.lastApplied < newest.lastApplied
        }
    }

    /// True if an agent that reaches its leader has a service that differs from the catalog.
    var hasUnsyncedServices: Bool {
        agents.contains { agent in
            links[agent.machine] == .running && agent.local.state.services.pairs.contains { !$0.value.isInSync }
                && reachesLeader(agent)
        }
    }

    func servers(of datacenter: String) -> [Agent] {
        serverAgents.filter { $0.identity.datacenter == datacenter }
    }

    private func reachesQuorum(_ agent: Agent, where reaches: (Agent) -> Bool) -> Bool {
        let all = servers(of: agent.identity.datacenter)
        let known = all.filter { agent.server?.raft.membership.latest.hasVote(ServerID($0.identity.nodeID)) == true }
        // A server without data hasn't bootstrapped yet.
        let voters = known.isEmpty ? all : known
        let reached = voters.count { $0 === agent || reaches($0) }
        return 2 * reached > voters.count
    }
}
