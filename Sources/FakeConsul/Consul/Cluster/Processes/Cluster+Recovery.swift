// SPDX-License-Identifier: MIT

/// Recovery from the loss of a quorum with `peers.json`, for servers that restart within the simulation.
extension Cluster {
    /// Follows Consul's outage runbook: stops the servers, gives those of each datacenter the same `peers.json`, which
    /// lists them, and starts them again.
    func recover(_ servers: [Agent]) {
        for server in servers {
            crash(server)
            let peers = servers.map(\.identity).filter { $0.datacenter == server.identity.datacenter }
            server.disk.apply(.write(.data, id: PeersFile.name, PeersFile.listing(peers)))
        }

        for server in servers {
            restart(server)
        }
    }

    /// Applies a server's `peers.json` to the plan of its next process, if there is such a file.
    ///
    /// - Returns: false if the server cannot start. Its log has the reason, and the file stays.
    func ingestPeersFile(of agent: Agent, into plan: inout AgentPlan) -> Bool {
        guard let server = agent.server else { return true }

        let simulated = agent.disk.file(PeersFile.name)
        let stored = server.isDurable ? readDataFile?(agent.number, PeersFile.name) : nil
        guard let file = simulated ?? stored else { return true }

        let removal = LocalFile.remove(.data, id: PeersFile.name)
        do throws(FormatError) {
            let changes = try plan.recover(from: file)
            if server.isDurable {
                effects.append(.persist(agent: agent.number, changes.log))
                effects.append(.file(agent: agent.number, changes.mark))
            }
        } catch {
            log(
                .error,
                AgentLog.Line("agent", "Error starting agent", ["error": error.message]),
                of: agent
            )
            return false
        }

        if stored != nil {
            effects.append(.file(agent: agent.number, removal))
        }

        plan.registrations.apply(removal)
        agent.disk = plan.registrations
        return true
    }
}
