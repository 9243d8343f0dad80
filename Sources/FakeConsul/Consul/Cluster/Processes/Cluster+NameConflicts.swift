// SPDX-License-Identifier: MIT

/// Node name conflicts: agents in different processes that have the same node name but different addresses.
///
/// The members keep the address that they know, and ignore the other agent. That agent still sees them, and can call
/// the servers (memberlist's `aliveNode`).
extension Cluster {
    /// Returns the agent that the members know under an agent's node name.
    func nameHolder(for identity: AgentIdentity) -> Agent? {
        let candidates = (agentsByNode[CatalogKey.of(identity.nodeName)] ?? []).map { agents[$0] }
        return candidates.first {
            $0.identity.isSameNode(as: identity) && $0.identity.nameClaim == .holds
        }
    }

    /// Returns a name for a new agent that selects no other agent: `s1`, `s1.dc2`, or `s1-2`.
    func unusedName(for identity: AgentIdentity) -> String {
        guard let first = agents.first(where: { $0.name == identity.nodeName }) else {
            return identity.nodeName
        }

        let isRemote = first.identity.datacenter != identity.datacenter
        let base = isRemote ? "\(identity.nodeName).\(identity.datacenter)" : identity.nodeName
        var name = base
        var count = 1

        while agents.contains(where: { $0.name == name }) {
            count += 1
            name = "\(base)-\(count)"
        }

        return name
    }

    /// Logs that a new agent has the name of a member.
    func logNameConflict(of agent: Agent, with holder: Agent) {
        let name = agent.identity.nodeName
        let known = holder.member.address.withPort(holder.member.port)
        let new = agent.member.address.withPort(agent.member.port)
        for observer in [agent] + membership.otherMembers(of: agent, wan: false) {
            let loggerName = "agent.\(observer.kind).serf.lan"
            guard observer === agent || observer === holder else {
                let message = "serf: Name conflict for '\(name)' both \(known) and \(new) are claiming"
                log(.warn, AgentLog.Line(loggerName, message), of: observer)
                continue
            }

            let message =
                "serf: Node name conflicts with another node at \(observer === agent ? known : new). "
                + "Names must be unique! (Resolution enabled: \(!observer.identity.isServer))"
            log(.error, AgentLog.Line(loggerName, message), of: observer)
        }
    }

    /// Makes an ignored agent announce itself on each push/pull exchange, until the members accept it.
    func claimName(for agent: Agent, after delay: Duration = .seconds(1)) {
        guard agent.identity.nameClaim == .waits else { return }

        runAfter(delay, at: agent) { cluster in
            guard agent.identity.nameClaim == .waits else { return }

            let holder = cluster.nameHolder(for: agent.identity)
            if let holder, !cluster.membership.hasLostName(holder, to: agent) {
                let interval = GossipTimings.lan.pushPullInterval(
                    members: cluster.membership.memberCount(seenBy: agent)
                )
                return cluster.claimName(for: agent, after: interval)
            }

            cluster.transferName(from: holder, to: agent)
        }
    }

    private func transferName(from holder: Agent?, to agent: Agent) {
        agent.identity.nameClaim = .holds
        if let holder {
            holder.identity.nameClaim = holder.identity.isServer ? .waits : .lost
            for server in serverAgents {
                updateRemoteServers(of: server, after: holder, became: .none)
            }
            claimName(for: holder)
        }

        if let server = agent.server {
            assign(server.id, to: agent)
            // The leader may still associate this ID with the former holder's longer log.
            for leader in serverAgents where leader.isLeader && links[leader.machine] != .dead {
                withRaft(leader) { $0.restartReplication(to: server.id) }
            }
        }

        membership.acceptNameClaim(of: agent)
    }
}
