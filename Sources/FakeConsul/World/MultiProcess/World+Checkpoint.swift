// SPDX-License-Identifier: MIT

/// Takes and restores checkpoints. A cluster cannot be sent to another process, because its scheduled events are
/// closures. Instead, every process rebuilds its cluster from the same `Checkpoint`.
extension World {
    /// How long a checkpoint waits for RPCs between agents to complete.
    private static let quiescenceTimeout = Duration.milliseconds(5)

    /// Takes a checkpoint and resumes from it. Returns nil if the world is not quiescent.
    @discardableResult
    package func takeCheckpoint() throws(FormatError) -> Checkpoint? {
        recorder?.record(.checkpoint(nil))
        guard isWireIdle,
            cluster.faults.active.isEmpty,
            cluster.instances.isEmpty
        else {
            return nil
        }

        let limit = cluster.now + Self.quiescenceTimeout
        while !cluster.isQuiescent, let next = cluster.machines.nextDeadline, next <= limit {
            cluster.advance(to: next)
        }

        guard cluster.isQuiescent, watches.pendingCalls.isEmpty, let checkpoint = try checkpoint() else { return nil }

        try resume(from: checkpoint)
        return checkpoint
    }

    private func checkpoint() throws(FormatError) -> Checkpoint? {
        guard let membership = cluster.membership.snapshot else { return nil }

        let deadlines = cluster.machines.deadlines
        var seeds = cluster.random.fork("checkpoint")
        var saved = Checkpoint(
            seed: seeds.next(),
            time: cluster.now,
            readyAt: readyAt,
            processes: processes,
            launchTimes: launchTimes,
            membership: membership,
            lastProbe: cluster.probes.lastNumber,
            lastFault: cluster.faults.lastNumber,
            scheduleCount: cluster.faults.scheduleCount,
            providedTokens: cluster.providedTokens.pairs.map(\.value),
            indexBeforeReset: cluster.indexBeforeReset,
            continuedDatacenters: cluster.continuedDatacenters
        )

        for (id, event) in cluster.parked.clientDeadlines where !id.isFrom(.watch) {
            guard let (request, agent) = wire.waiting[id],
                let deadline = deadlines[event]
            else {
                return nil
            }

            saved.queries.append(
                Checkpoint.Query(
                    request: request,
                    id: id,
                    agent: agent,
                    deadline: deadline
                )
            )
        }

        for agent in cluster.agents {
            // A reload or a fault may have left the agent with a name or address that differs from its configuration.
            let identity = try AgentRecord(withoutDataOf: agent).plan().identity
            guard identity.isSameNode(as: agent.identity),
                identity.address == agent.identity.address
            else {
                return nil
            }
        }

        saved.agents = cluster.agents.map { cluster.checkpoint(of: $0, deadlines) }
        return saved
    }

    /// Replaces the cluster with one built from the checkpoint. Clients only notice that caches are empty.
    func resume(from saved: Checkpoint) throws(FormatError) {
        let old = cluster
        let new = Cluster(
            seed: saved.seed,
            startingAt: old.now,
            mesh: .complete,
            journal: old.journal,
            isMultiProcess: true
        )

        try new.resume(from: saved)
        for (agent, previous) in zip(new.agents, old.agents) {
            agent.log = previous.log
            agent.metrics = previous.metrics
            agent.server?.firstEntry = previous.server?.firstEntry ?? 0
        }

        // The shell has these files and listeners already.
        let started = new.effects.takeAll().filter { effect in
            switch effect {
            case .file, .refuseConnections: false
            default: true
            }
        }

        let probes = old.agents.flatMap { old.probes.removeProbes($0.number) }
        for effect in old.effects.takeAll() + probes.map(Effect.cancelProbe) + started {
            new.effects.append(effect)
        }

        new.readDataFile = old.readDataFile
        readyAt = saved.readyAt
        processes = saved.processes
        launchTimes = saved.launchTimes
        replace(new)

        for query in saved.queries {
            guard let request = query.request, new.agents.indices.contains(query.agent) else { continue }
            new.parked.restoreDeadline(query.deadline, of: query.id)
            wire.waiting[query.id] = (request, query.agent)
            dispatch(request, id: query.id, at: query.agent)
        }

        new.settle()
    }
}

extension Cluster {
    /// True if every datacenter has a leader, and only blocking queries are in flight.
    fileprivate var isQuiescent: Bool {
        guard requests.external.count == parked.waiterCount, !requests.isAwaitingEffectResults else { return false }
        guard faults.restarts.isEmpty, !joins.hasUpcomingJoin else { return false }

        return agents.allSatisfy { agent in
            if links[agent.machine] != .running {
                return links[agent.machine] == .dead
            }
            if agent.hasBegunLeave || agent.isTerminating {
                return false
            }

            guard !agent.isLeaving,
                !agent.local.isLocked,
                agent.remoteExec?.count == 0
            else {
                return false
            }
            guard let server = agent.server else { return true }
            guard server.pendingInvalidations == 0 else { return false }
            guard let leader = server.raft.leader.flatMap({ agentsByServerID[$0] }).map({ agents[$0] }),
                links[leader.machine] == .running,
                let leaderServer = leader.server,
                leaderServer.leadership?.isEstablished == true
            else {
                return false
            }

            return leaderServer.raft.term == server.raft.term && leaderServer.raft.transfer == nil
                && leaderServer.lastApplied == leaderServer.raft.log.lastIndex
        }
    }

    fileprivate func checkpoint(of agent: Agent, _ deadlines: [EventID: Instant]) -> AgentCheckpoint {
        let release = agent.identity.release.description
        guard links[agent.machine] == .running else {
            return AgentCheckpoint(record: AgentRecord(agent), release: release, savedEventTime: agent.savedEventTime)
        }

        // Without compaction, every process would have to replay the server's log.
        if let server = agent.server {
            compact(agent, server)
        }

        let state = agent.local.state
        let due = { (timer: LocalTimer) in agent.localTimers[timer].flatMap { deadlines[$0] } }
        var saved = AgentCheckpoint(
            record: AgentRecord(agent),
            release: release,
            savedEventTime: agent.savedEventTime,
            startedAt: agent.startedAt,
            keyrings: agent.keyrings.mapValues(\.file),
            events: agent.events.entries(),
            servers: agent.servers,
            remoteServers: agent.remoteServers,
            reapingAt: due(.reap)
        )

        for (id, entry) in state.services.pairs where entry.isLocallyDefined && !entry.isDeleted {
            saved.definedServices.insert(id)
        }

        for (id, entry) in state.checks.pairs where !entry.isDeleted {
            guard let check = entry.check else { continue }

            if entry.isLocallyDefined {
                saved.definedChecks.insert(id)
            }

            let runner = agent.local.runners[id]
            // A probe without a timer is in flight, and restarts immediately, as does an alias check. An expired TTL
            // has no timer.
            let next = runner.flatMap { runner -> Instant? in
                guard runner.kind != .alias else { return now }
                return due(.check(runner.run)) ?? (runner.isProbed ? now : nil)
            }
            saved.checks.append(
                AgentCheckpoint.Check(
                    id: id,
                    status: check.status.name,
                    output: check.output,
                    lastOutput: runner?.lastOutput ?? "",
                    criticalSince: entry.criticalSince,
                    due: next,
                    successes: runner?.threshold.successes ?? 0,
                    failures: runner?.threshold.failures ?? 0,
                    isPinned: entry.isPinned
                )
            )
        }

        saved.autoTLS = agent.autoTLSCertificate
        guard let server = agent.server else { return saved }

        saved.leader = server.raft.leader?.name ?? ""
        saved.lockDelays = server.store.kv.lockDelays.periods
        saved.autopilotStart = server.autopilot.startedAt

        for peer in server.autopilot.state.servers where peer.isHealthy {
            saved.stableSince[peer.id.name] = peer.stableSince
        }

        saved.leaderSince = server.leadership?.since
        saved.sessionExpirations = server.leadership?.sessions?.timers.compactMapValues { deadlines[$0] } ?? [:]
        saved.tombstoneExpirations = server.leadership?.tombstones?.expiring ?? [:]
        saved.remoteKeys = server.leadership?.remoteKeys ?? RemoteKeyCache()
        return saved
    }

    /// Starts the agents from their persisted data, and restores their in-memory state before any time passes.
    fileprivate func resume(from saved: Checkpoint) throws(FormatError) {
        let lists = saved.agents.flatMap { [$0.servers] + $0.remoteServers.values }
        guard (saved.processes.values.joined() + lists.flatMap(\.order)).allSatisfy(saved.agents.indices.contains)
        else {
            throw FormatError("checkpoint refers to an unknown agent")
        }

        probes.resume(after: saved.lastProbe)
        faults.lastNumber = saved.lastFault
        faults.scheduleCount = saved.scheduleCount
        indexBeforeReset = saved.indexBeforeReset
        continuedDatacenters = saved.continuedDatacenters
        for token in saved.providedTokens {
            providedTokens[token.secret] = token
        }

        // Only a checkpoint of version 4 has no views.
        membership.startsFormed = saved.membership.lan.isEmpty
        try membership.restore(saved.membership) { () throws(FormatError) in try startAgents(from: saved.agents) }

        let running = zip(agents, saved.agents).filter { $1.startedAt != nil }
        for (agent, saved) in running {
            withRaft(agent) { $0.resume(under: ServerID(saved.leader)) }
        }

        for (agent, saved) in running {
            agent.server.map { resume($0, of: agent, saved) }
        }

        settle()
    }

    private func startAgents(from checkpoints: [AgentCheckpoint]) throws(FormatError) {
        for agent in checkpoints {
            var record = agent.record
            record.configuration.release = record.configuration.release ?? ConsulRelease(agent.release)
            var plan = try record.plan()
            plan.registrations = LocalFiles()
            plan.isResumed = true
            plan.name = unusedName(for: plan.identity)
            plan.registrations[.data] = agent.record.data.files[.data]
            start(plan)
        }

        topologyChanged()
        for (agent, saved) in zip(agents, checkpoints) {
            if let start = saved.startedAt {
                resume(agent, since: start, saved)
            } else {
                crash(agent)
            }
            agent.disk = saved.record.data.files
            agent.savedEventTime = saved.savedEventTime
        }
    }

    private func resume(_ agent: Agent, since start: Instant, _ saved: AgentCheckpoint) {
        agent.startedAt = start
        agent.servers = saved.servers
        agent.remoteServers = saved.remoteServers
        resumeRebalancing(at: agent)
        agent.tokens.load(saved.record.tokens)
        agent.autoTLSCertificate = saved.autoTLS
        agent.keyrings = saved.keyrings.compactMapValues { Keyring(file: $0) }

        for event in saved.events {
            agent.events.append(event)
        }

        withLocal(of: agent) { local in
            for service in local.state.allServices where !saved.definedServices.contains(service.id) {
                local.remove(service: service.id)
            }

            for check in local.state.allChecks where !saved.definedChecks.contains(check.id) {
                local.remove(check: check.id)
            }

            local.load(saved.record.data.files, at: now)
            for check in saved.checks {
                local.resume(check)
            }

            if let time = saved.reapingAt {
                local.emit(.schedule(.reap, at: time))
            }

            local.drainSignals(at: now)
        }
    }

    private func resume(_ server: Server, of agent: Agent, _ saved: AgentCheckpoint) {
        server.store.kv.lockDelays.periods = saved.lockDelays
        server.autopilot = AutopilotTracker(startedAt: saved.autopilotStart)
        checkHealth(by: agent)
        server.autopilot.resume(stableSince: saved.stableSince)
        server.leaderGauge = LeaderGauge(startedAt: agent.startedAt)
        server.expiryGauge = ExpiryGauge(startedAt: agent.startedAt, election: .zero)
        guard let since = saved.leaderSince, server.isLeader else { return }

        recordRole(.leader, of: agent, server, at: since)
        countPeers(of: server)
        countContacts(of: agent)
        beginLeadership(of: agent, server, since: since)
        server.leadership?.begin()
        server.leadership?.sessions?.resume(saved.sessionExpirations)
        server.leadership?.tombstones?.resume(saved.tombstoneExpirations)
        server.leadership?.remoteKeys = saved.remoteKeys
    }
}

extension LocalAgent {
    fileprivate mutating func resume(_ saved: AgentCheckpoint.Check) {
        guard var entry = state.checks[saved.id] else { return }

        entry.check?.status = HealthStatus(saved.status)
        entry.check?.output = saved.output
        entry.criticalSince = saved.criticalSince
        entry.isPinned = saved.isPinned
        state.checks[saved.id] = entry
        guard var runner = runners[saved.id] else { return }

        runner.threshold.successes = saved.successes
        runner.threshold.failures = saved.failures
        runner.lastOutput = saved.lastOutput
        runners[runner.run] = runner
        emit(saved.due.map { .schedule(.check(runner.run), at: $0) } ?? .cancel(.check(runner.run)))
    }
}
