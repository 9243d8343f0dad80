// SPDX-License-Identifier: MIT

/// Simulates an operator who upgrades agents to another release: followers first, then the leader, then the client
/// agents. A rollback starts with the client agents.
final class RollingUpgrade {
    /// Only the cluster's own events keep an upgrade alive.
    private unowned let cluster: Cluster
    private let id: FaultID
    private let release: ConsulRelease
    private let waits: Bool
    private let downtime: Duration?
    private var servers: [Agent], clients: [Agent]
    private let isRolling: Bool
    /// The number of client agents that are replaced at the same time: a tenth of them.
    private let batch: Int

    /// The interval at which the operator polls the cluster.
    private static let pollInterval = Duration.milliseconds(100)

    init(
        _ fault: ActiveFault,
        to release: ConsulRelease,
        waits: Bool,
        down: Duration?,
        in cluster: Cluster
    ) {
        self.cluster = cluster
        id = fault.id
        self.release = release
        self.waits = waits
        downtime = down
        let agents = fault.agents.map { cluster.agents[$0] }.filter { $0.identity.release != release }
        servers = agents.filter(\.identity.isServer)
        clients = agents.filter { !$0.identity.isServer }
        isRolling = servers.count > 1
        batch = max(1, clients.count / 10)
    }

    func begin() {
        if let agent = (servers + clients).first(where: { release < $0.identity.release }) {
            warnOfRollback(from: agent)
        }

        if servers.isEmpty,
            let agent = clients.first,
            peers(of: agent).contains(where: { $0.identity.release < release })
        {
            advise(
                "Some servers are older than \(release) and drop unknown fields: upgrade them first"
            )
        }

        next()
    }

    private func next() {
        guard cluster.faults[id] != nil else { return }

        if let client = clients.first, servers.isEmpty || release < client.identity.release {
            return replaceClients()
        }

        guard !servers.isEmpty else { return cluster.undo(id) }
        // Start with a server that is already down, because every other step would wait for it.
        let index = servers.firstIndex { !isRunning($0) } ?? servers.firstIndex { !$0.isLeader }
        let agent = servers.remove(at: index ?? 0)
        let anyServer = { [self] in
            isRunning(agent) ? peers(of: agent).lazy.compactMap(blockingReason).first : nil
        }

        if !waits,
            let server = peers(of: agent).first(where: { $0 !== agent && isRunning($0) && !cluster.hasVote($0) })
        {
            advise(
                "\(server.name) is not a voter yet: check `operator raft list-peers` before upgrading the next server"
            )
        }

        wait(for: anyServer) { [self] in
            guard isRunning(agent),
                agent.isLeader,
                peers(of: agent).count > 1
            else {
                return replaceServer(agent)
            }
            guard waits, isRolling else {
                advise(
                    "\(agent.name) is the leader, so writes fail until the next election: transfer leadership first"
                )
                return replaceServer(agent)
            }

            advise("\(agent.name) is the leader: transferring leadership first (`operator raft transfer-leader`)")
            // The operator continues even if the leader dies in the meantime.
            cluster.transferLeadership(from: agent, to: nil) { _, _ in }
            cluster.machines.schedule(at: cluster.now + .seconds(1)) { [self] _ in
                wait(for: anyServer) { [self] in replaceServer(agent) }
            }
        }
    }

    private func replaceServer(_ agent: Agent) {
        if isRunning(agent), peers(of: agent).count > 1, cluster.faults[id] != nil {
            let voters = peers(of: agent).filter(cluster.hasVote)
            let rest = voters.count { $0 !== agent && isRunning($0) }
            if rest <= voters.count / 2 {
                advise("Without \(agent.name), the servers have no quorum")
            }
        }

        // Autopilot removes the vote of a server that is down for 20 seconds.
        replace(agent, after: downtime ?? .seconds(isRolling ? 20 : 1)) { [self] in
            wait(for: { [self] in blockingReason(agent) }, then: next)
        }
    }

    private func replaceClients() {
        let agents = Array(clients.prefix(batch))
        clients.removeFirst(agents.count)
        var remaining = agents.count
        for agent in agents {
            replace(agent, after: downtime ?? .seconds(1)) { [self] in
                remaining -= 1
                if remaining == 0 {
                    wait(for: { [self] in agents.lazy.compactMap(blockingReason).first }, then: next)
                }
            }
        }
    }

    /// Stops an agent as SIGTERM does, and restarts it with the new release after the downtime, or immediately if the
    /// upgrade is undone.
    private func replace(_ agent: Agent, after downtime: Duration, then proceed: @escaping () -> Void) {
        if let outage = cluster.faults.timedOutage(of: agent.number) {
            cluster.faults[id]?.upgrade.waitsFor = "\(agent.name), which \(outage.fault.kind) \(outage.id) has stopped"
            return poll(until: { [self] in cluster.faults.timedOutage(of: agent.number) == nil }) { [self] in
                if cluster.faults[id] != nil {
                    replace(agent, after: downtime, then: proceed)
                }
            }
        }

        let leaves = isRunning(agent) && agent.configuration.leave.onTerminate && cluster.agents.count > 1
        if leaves {
            cluster.leave(agent)
        } else {
            cluster.terminate(agent)
        }

        cluster.endFaults(thatStop: agent.number)
        cluster.faults[id]?.upgrade.waitsFor = "\(agent.name), which is restarting as \(release)"

        // Consul waits 15 seconds at most for its leave.
        let process = agent.incarnation
        let limit = cluster.now + .seconds(15)
        poll { [self] in
            cluster.links[agent.machine] != .running || agent.incarnation != process || cluster.now >= limit
        } then: { [self] in
            cluster.crash(agent)
            agent.configuration.run(as: release)
            agent.identity.release = release
            let end = cluster.now + downtime
            poll(until: { [self] in cluster.now >= end || cluster.faults[id] == nil }) { [self] in
                // Other faults may have been injected in the meantime.
                if !agent.faults.isDown, cluster.faults.restarts[agent.number] == nil {
                    cluster.restart(agent)
                }
                if agent.faults.isFrozen {
                    cluster.freeze(agent)
                }

                proceed()
            }
        }
    }

    // MARK: Waiting

    /// Waits until nothing blocks the next step, unless `waits` is false. Gives up if the upgrade is undone.
    private func wait(for blockingReason: @escaping () -> String?, then proceed: @escaping () -> Void) {
        poll { [self] in
            let reason = waits ? blockingReason() : nil
            cluster.faults[id]?.upgrade.waitsFor = reason
            return reason == nil || cluster.faults[id] == nil
        } then: { [self] in
            if cluster.faults[id] != nil {
                proceed()
            }
        }
    }

    private func poll(until isDone: @escaping () -> Bool, then proceed: @escaping () -> Void) {
        if isDone() {
            return proceed()
        }
        cluster.machines.schedule(at: cluster.now + Self.pollInterval) { [self] _ in
            poll(until: isDone, then: proceed)
        }
    }

    /// Returns why an agent is not ready for the next step, or nil if it is.
    private func blockingReason(_ agent: Agent) -> String? {
        guard isRunning(agent) else { return "\(agent.name), which is not running" }
        guard let leader = cluster.leader(of: agent.identity.datacenter),
            let leaderServer = leader.server,
            leaderServer.leadership?.isEstablished == true
        else {
            return "a leader in \(agent.identity.datacenter)"
        }
        guard let server = agent.server else {
            let node = leaderServer.store.catalog.node(named: agent.identity.nodeName)?.value
            let isBack = node?.meta?[NodeInfo.versionKey] == agent.identity.release.description
            return isBack || agent.requests.acl.isEnabled && !agent.servers.isEmpty
                ? nil
                : "\(agent.name), which is not back in the catalog"
        }

        if !cluster.hasVote(agent) {
            return "\(agent.name), which is not a voter yet (`operator raft list-peers`)"
        }

        let isHealthy = cluster.autopilotState(of: leaderServer).server(server.id)?.isHealthy == true
        return isHealthy && server.raft.leader == leaderServer.id
            && server.lastApplied >= leaderServer.raft.firstOwnIndex
            ? nil
            : "\(agent.name), which is not healthy yet (`operator autopilot state`)"
    }

    private func isRunning(_ agent: Agent) -> Bool {
        cluster.links[agent.machine] == .running && !agent.isTerminating
    }

    private func peers(of agent: Agent) -> [Agent] {
        cluster.serverAgents.filter { $0.identity.datacenter == agent.identity.datacenter }
    }

    // MARK: Advice

    private func advise(_ text: String) {
        cluster.faults[id]?.upgrade.advisories.append(text)
    }

    private func warnOfRollback(from agent: Agent) {
        var older = agent.configuration
        older.run(as: release)
        let serversLosingLog = servers.filter {
            older.logFormat == .boltDB && $0.disk.file(LogFormat.markerFile) == nil
        }
        if let first = serversLosingLog.first {
            let names = serversLosingLog.map(\.name).joined(separator: ", ")
            let outcome =
                waits && peers(of: first).count > 1
                ? "Wait until each server has caught up with the leader before restarting the next one"
                : "All writes since the last Raft snapshot can be lost: run `snapshot save` first"
            advise("Consul \(release) cannot read `raft/wal`, so \(names) will start without a log. \(outcome)")
        }

        guard let state = servers.first?.server?.store.snapshot else { return }

        var known = state
        known.cut(to: release)
        let parts = [
            ("services or checks", state.catalog.binaryEncoding != known.catalog.binaryEncoding),
            ("ACL records", state.acl.binaryEncoding != known.acl.binaryEncoding),
            ("configuration entries", state.configEntries.binaryEncoding != known.configEntries.binaryEncoding),
        ]

        for (name, isCut) in parts where isCut {
            advise(
                "Some \(name) have fields unknown to Consul \(release). Its next snapshot drops them permanently"
            )
        }
    }
}
