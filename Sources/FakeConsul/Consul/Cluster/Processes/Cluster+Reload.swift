// SPDX-License-Identifier: MIT

/// Reloads an agent's configuration (`consul agent/agent.go reloadConfigInternal`).
extension Cluster {
    /// The time to reload one service or check on a busy machine: Consul 1.22.7 took 50 ms for 20 of each.
    private static let reloadStepTime = Duration.milliseconds(1)
    /// Agents with thousands of services were not measured, so they get shorter steps instead of a guess.
    private static let maxReloadTime = Duration.milliseconds(500)
    /// The time after a reload by which a healthy agent has synced a service.
    private static let reloadSyncTime = Duration.milliseconds(10)

    /// Applies a new configuration to a running agent, except for settings that need a restart.
    ///
    /// As in Consul, a step that fails ends the reload, and the earlier steps stay in effect.
    func reload(_ agent: Agent, with new: AgentConfiguration) {
        defer { settle() }
        if new.log.level == nil {
            let warning = "Invalid log level in new configuration: level=\(new.log.levelName)"
            log(.warn, AgentLog.Line("agent", warning), of: agent)
        }

        agent.configuration.reloadDefinitions(from: new)
        agent.identity.nodeMeta = new.identity.nodeMeta
        loadTokens(of: agent)
        let error = agent.definitionError(reloading: agent.configuration, at: now)
        reloadDefinitions(of: agent)
        guard error == nil else { return }

        agent.configuration.reloadListenerSettings(from: new)
        reloadWatches(of: agent)
        guard new.watchError == nil, agent.raftError(reloading: new) == nil else { return }

        agent.configuration.reloadRemainingSettings(from: new)
        agent.local.adopt(agent.configuration)
        agent.limits.refillCalls()
        if let server = agent.server {
            let lease = server.raft.timings.leaderLeaseTimeout
            server.raft.timings = agent.configuration.raftTimings
            server.raft.timings.leaderLeaseTimeout = lease
            server.leadership?.forEachRoutine { ($0 as? ConfigReplicator)?.writeBootstrapEntries() }
        }

        var reloaded = new
        reloaded.log.levelName = agent.configuration.log.levelName
        agent.reloadedConfiguration = Boxed(wrappedValue: reloaded)
    }

    /// Restarts an agent's watches. In Consul, their first queries race with the sync of the reloaded services, and got
    /// the old catalog in 5 of 10 reloads.
    private func reloadWatches(of agent: Agent) {
        setWatchesRunning?(false, agent)
        let watches = agent.configuration.watches
        guard !watches.isEmpty else { return }

        // The agent's own services are complete before Consul restarts a watch.
        let readsLocalState = watches.contains { $0.text("type") == "agent_service" }
        if !readsLocalState, random.locks.chance(Ratio(5, in: 10)) {
            setWatchesRunning?(true, agent)
            return
        }

        wait(for: .change, at: agent) { cluster in
            cluster.requests.expectEvent(at: cluster.now + Self.reloadSyncTime)
            cluster.machines.resumeRequest(after: Self.reloadSyncTime, at: agent) { $0.setWatchesRunning?(true, agent) }
        }
    }

    /// Removes an agent's services and checks, and loads them again. Requests in between find some of them missing.
    func reloadDefinitions(of agent: Agent, takingAtLeast minimum: Duration = .zero) {
        wait(for: .change, at: agent) { cluster in
            let count = max(1, agent.local.state.services.count + agent.local.state.checks.count)
            let step = min(Self.reloadStepTime, Self.maxReloadTime / count)
            cluster.withLocal(of: agent) { local in
                local.isChanging = true
                local.beginReload(agent.configuration, agent.disk, node: agent.identity.node, at: cluster.now)
            }
            // Removing a definition takes a quarter of the time that loading it does.
            cluster.continueReload(of: agent, after: max(minimum, step * (1 + count / 4)), every: step)
        }
    }

    private func continueReload(of agent: Agent, after delay: Duration, every step: Duration) {
        requests.expectEvent(at: now + delay)
        machines.resumeRequest(after: delay, at: agent) { cluster in
            cluster.wait(for: .nextStep, at: agent) { cluster in
                cluster.withLocal(of: agent) { $0.continueReload(at: cluster.now) }
                if agent.local.reload == nil {
                    cluster.endChange(at: agent)
                } else {
                    cluster.continueReload(of: agent, after: step, every: step)
                }
            }
        }
    }
}

extension Agent {
    /// Gives the next process the reloaded settings that need a restart. The agent keeps its place in the simulation.
    func adoptReloadedConfiguration() {
        guard var new = self.reloadedConfiguration?.wrappedValue else { return }

        new.identity = configuration.identity
        new.server = configuration.server
        new.addresses = configuration.addresses
        new.ports = configuration.ports
        new.join = configuration.join
        new.isObserved = configuration.isObserved
        new.run(as: configuration.simulation.release)
        new.shareSimulation(of: configuration)
        configuration = new
    }

    /// Returns the error for the first service or check that a reload rejects, or nil. It works on a copy, because the
    /// reload itself takes time.
    package func definitionError(reloading new: AgentConfiguration, at now: Instant) -> String? {
        guard !new.services.isEmpty || !new.nodeChecks.isEmpty else { return nil }
        var copy = local
        copy.reload(new, disk, node: identity.node, at: now)
        return copy.definitionError
    }

    /// Returns the reason why a leader can't create the entries of `config_entries.bootstrap`, or nil.
    package func bootstrapError(reloading new: AgentConfiguration) -> String? {
        isLeader ? server?.store.commands(toBootstrap: new).error : nil
    }

    /// Returns the reason why Raft rejects new timeouts, or nil. The leader's lease cannot change at run time.
    package func raftError(reloading new: AgentConfiguration) -> String? {
        let heartbeat = configuration.raft.heartbeatTimeout * new.performance.raftMultiplier
        guard let lease = server?.raft.timings.leaderLeaseTimeout, lease > heartbeat else { return nil }

        return "LeaderLeaseTimeout (\(GoDuration.format(lease))) cannot be larger than "
            + "heartbeat timeout (\(GoDuration.format(heartbeat)))"
    }
}

extension LocalAgent {
    fileprivate mutating func adopt(_ configuration: AgentConfiguration) {
        settings = LocalSettings(configuration)
        state.checkSettings = settings.checks
    }
}
