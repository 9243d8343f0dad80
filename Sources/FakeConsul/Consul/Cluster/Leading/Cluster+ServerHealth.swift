// SPDX-License-Identifier: MIT

/// The health of the servers, as autopilot reports it.
extension Cluster {
    /// Returns the state of a server's autopilot as of its last health check.
    func autopilotState(of server: Server) -> AutopilotState {
        if let number = agentsByServerID[server.id] {
            checkHealth(by: agents[number])
        }
        return server.autopilot.state
    }

    func autopilotConfiguration(of server: Server, _ agent: Agent) -> AutopilotConfiguration {
        server.store.autopilot ?? AutopilotConfiguration(agent.configuration.autopilot)
    }

    /// Starts autopilot with a server's process, and runs the first health check.
    func beginAutopilot(of agent: Agent) {
        agent.server?.autopilot = AutopilotTracker(startedAt: now)
        checkHealth(by: agent)
    }

    func checkHealth(by agent: Agent) {
        guard let server = agent.server, server.autopilot.isDue(at: now) else { return }
        server.autopilot.update(autopilotInputs(of: agent, server, leader: server.raft.leader), at: now)
    }

    /// Runs the health check that was due before a server became the leader. At that time there was no leader, unless
    /// the old one had transferred its leadership.
    func checkHealthBeforeLeading(_ agent: Agent, _ server: Server) {
        guard server.autopilot.isDue(at: now) else { return }
        let leader = server.raft.isTransferCandidate ? server.raft.leader : nil
        server.autopilot.update(autopilotInputs(of: agent, server, leader: leader), at: now)
    }

    private func autopilotInputs(
        of agent: Agent,
        _ server: Server,
        leader: ServerID?
    ) -> AutopilotTracker.Inputs {
        let known = knownServers(of: agent, server)
        let tick = server.autopilot.lastTick(of: AutopilotTracker.updateInterval, before: now)
        var statistics: [ServerID: AutopilotState.Statistics] = [:]
        for peer in known where peer.status != .left {
            statistics[peer.id] = fetchStatistics(of: peer.id, from: agent, at: tick)
        }

        return AutopilotTracker.Inputs(
            configuration: autopilotConfiguration(of: server, agent),
            raft: server.raft.membership.latest,
            known: known,
            leader: leader,
            statistics: statistics
        )
    }

    /// Returns the servers that are members of the gossip pool.
    func knownServers(of agent: Agent, _ server: Server) -> [AutopilotTracker.KnownServer] {
        serverAgents.compactMap { peer in
            guard peer.identity.datacenter == agent.identity.datacenter else { return nil }
            // A server knows itself even before gossip has started.
            let status = peer === agent ? .alive : membership.status(of: peer, seenBy: agent)
            guard status != .none else { return nil }

            let node = server.store.catalog.node(named: peer.identity.nodeName)?.value
            return AutopilotTracker.KnownServer(
                id: ServerID(peer.identity.nodeID),
                name: peer.identity.nodeName,
                status: AutopilotState.NodeStatus(status),
                version: peer.identity.release.description,
                meta: node?.id == peer.identity.nodeID ? node?.meta : nil
            )
        }
    }

    /// Returns a server's Raft statistics, or nil if the server does not respond.
    ///
    /// - Parameter tick: the time at which the health check was due. The log may have grown since.
    private func fetchStatistics(
        of id: ServerID,
        from agent: Agent,
        at tick: Instant
    ) -> AutopilotState.Statistics? {
        guard let peer = agentsByServerID[id].map({ agents[$0] }),
            let raft = peer.server?.raft,
            raft.id == id
        else {
            return nil
        }
        guard peer === agent || respondsInTime(peer, to: agent, at: tick) else { return nil }

        let lastIndex = raft.log.lastIndex(by: tick)
        return AutopilotState.Statistics(
            lastContact: lastContact(of: raft),
            lastTerm: raft.log.term(at: lastIndex) ?? raft.log.lastTerm,
            lastIndex: lastIndex
        )
    }

    /// Returns true if a request for statistics gets its response within half of autopilot's interval
    /// (`raft-autopilot state.go`).
    private func respondsInTime(_ peer: Agent, to agent: Agent, at tick: Instant) -> Bool {
        guard isReachable(peer, by: agent), !rpc.isRetransmitting(from: agent, to: peer) else { return false }
        guard !links.isUniform else { return true }

        // Health is computed when it is read, which must not affect the rest of the run.
        var random = random.fork("statistics \(agent.number) \(peer.number) \((tick - machines.startedAt).nanoseconds)")
        let there = links.travelTime(from: agent.machine, to: peer.machine, using: &random)
        let back = links.travelTime(from: peer.machine, to: agent.machine, using: &random)
        return there + back <= AutopilotTracker.updateInterval / 2
    }

    /// Returns the time since a server's last contact with its leader. Between heartbeats the leader sends its commit
    /// index, which counts as contact, too.
    private func lastContact(of raft: RaftNode<Command>) -> Duration {
        guard let silence = raft.timeSinceLastContact(at: now) else { return .zero }
        if silence > raft.timings.heartbeatTimeout / 5 {
            return silence
        }
        let interval = max(1, raft.timings.contactInterval.nanoseconds)
        return .nanoseconds(silence.nanoseconds % interval)
    }
}
