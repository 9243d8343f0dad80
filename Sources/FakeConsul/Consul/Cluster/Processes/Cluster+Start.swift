// SPDX-License-Identifier: MIT

/// Starts agents and their processes.
extension Cluster {
    /// Creates a cluster without agents.
    convenience init(
        seed: UInt64,
        startingAt now: Instant,
        mesh: ServiceMesh,
        journal: Journal = Journal(),
        isMultiProcess: Bool = false
    ) {
        self.init(
            seed: seed,
            startingAt: now,
            raftCallbacks: .all,
            mesh: mesh,
            journal: journal,
            isMultiProcess: isMultiProcess
        )
        membership.delegate = self
        joins.delegate = self
        parked.delegate = self
        streams.delegate = self
    }

    /// Starts an agent. A server that may bootstrap alone does so; others wait for peers.
    func start(_ plan: AgentPlan) {
        let number = agents.count
        var random = self.random.fork("agent \(number)")

        // Otherwise the server would generate the same IDs as before its restart.
        if let log = plan.durable?.raft.log, !log.isEmpty {
            random = random.fork("after \(log.lastIndex)")
        }

        let server = plan.identity.isServer ? makeServer(plan, random, isDurable: plan.durable != nil) : nil
        let agent = Agent(
            number: number,
            identity: plan.identity,
            configuration: plan.configuration,
            server: server,
            random: random.fork("local"),
            startingAt: now
        )

        agent.name = plan.name
        agent.disk = plan.registrations
        add(agent)
        startProcess(of: agent, plan)
    }

    func startProcess(of agent: Agent, _ plan: AgentPlan) {
        startStatsd(of: agent)
        let access = AgentAccess(to: agent, in: self)
        agent.remoteExec = RemoteExec(of: access)
        agent.coordinates = CoordinateUpdates(of: access)
        defer {
            logMemberEvent(agent, seenBy: agent, as: .alive)
            logListeners(of: agent)
            startLocal(of: agent, plan)
            log(.info, AgentLog.Line("agent", "Consul agent running!"), of: agent)
            loadKeyrings(of: agent, plan.registrations[.serf])
            agent.coordinates?.sendLater()
            claimName(for: agent)
            mesh.startAgent(agent, self)
            agent.watchStates = plan.watchStates
            setWatchesRunning?(true, agent)
        }

        agent.metrics.joined("lan", at: now)
        guard let server = agent.server else { return }

        // A cloned server has the same ID as the original.
        if agent.identity.nameClaim == .holds || agentsByServerID[server.id] == nil {
            assign(server.id, to: agent)
        }

        for message in plan.peersFile?.messages ?? [] {
            log(.info, AgentLog.Line("agent.server", message), of: agent)
        }

        agent.metrics.count(.raftStateFollower, at: now)
        beginLog(of: agent, server, plan)
        withRaft(agent) { $0.start() }

        if server.raft.log.isEmpty, !joinsExistingGroup(plan) {
            if plan.bootstrapsAlone {
                let member = RaftServer(
                    suffrage: .voter,
                    id: server.id,
                    address: plan.identity.serverAddress
                )
                withRaft(agent) { try? $0.bootstrap(RaftConfiguration(servers: [member])) }
            } else if plan.expectedServers > 0 {
                let delay = machines.random.duration(in: Self.peerDiscoveryTime)
                bootstrap(agent, after: delay)
            }
        }

        logRaftStart(of: agent, server)
        if agent.identity.isInWANPool {
            agent.metrics.set(.listeningOnWAN, true, at: now)
            agent.metrics.joined("wan", at: now)
            logMemberEvent(agent, seenBy: agent, as: .alive, wan: true)
        }

        beginAutopilot(of: agent)
        server.overview.restart(at: now)
        server.usage.restart(at: now)
        server.leaderGauge = LeaderGauge(startedAt: now)

        // With `-dev`, the first election finishes before any metrics are read.
        let election = logFormat(of: agent) == nil ? nil : server.raft.deadlines[.heartbeatTimeout]
        server.expiryGauge = ExpiryGauge(startedAt: now, election: election.map { $0 - now } ?? .zero)

        guard plan.isRestarted, !plan.isResumed else { return }

        // Like the warm-up of a new cluster, this spares a test the wait for a lone server that it has just started.
        let isStartOfWorld = agents.count == 1 || isMultiProcess || now == machines.startedAt
        if isStartOfWorld, plan.replayTime == nil, !plan.startsFromRecovery, !plan.configuration.simulation.startsCold {
            withRaft(agent) { $0.campaignIfAlone() }
        }
        if !server.isLeader {
            server.replay = LogReplay(of: server.raft.log, taking: plan.replayTime)
        }
    }

    /// Returns true if a `-dev` server must start without a log, because its datacenter has another Raft group.
    ///
    /// In Consul, that group's leader adds the server, and the two unrelated logs get mixed. Here, the server loses its
    /// own log.
    func joinsExistingGroup(_ plan: AgentPlan) -> Bool {
        guard plan.configuration.bootstrapsImplicitly else { return false }

        let peers = serverAgents.filter {
            $0.identity.datacenter == plan.identity.datacenter && !$0.identity.isSameNode(as: plan.identity)
                && links[$0.machine] != .dead && $0.server?.raft.log.isEmpty == false
        }

        let own = plan.durable.map { RaftMembership(of: $0.raft.log).latest }
        let id = ServerID(plan.identity.nodeID)
        let isMember = peers.compactMap(\.server).contains {
            own?.contains($0.id) == true && $0.raft.membership.latest.contains(id)
        }
        return !peers.isEmpty && !isMember
    }

    /// Opens a server's log, and marks its data directory if that is in the older format.
    private func beginLog(of agent: Agent, _ server: Server, _ plan: AgentPlan) {
        let leader = serverAgents.first { $0.server?.raft.position(of: server.id) != nil && $0.isLeader }
        if plan.losesLog {
            if server.isDurable {
                persist(.truncate(from: server.raft.log.lastIndex + 1), of: agent)
                persist(.vote(term: server.raft.term, votedFor: nil), of: agent)
            }

            if let leader {
                withRaft(leader) { $0.restartReplication(to: server.id) }
            }
        } else if let leader, !server.raft.log.isEmpty, isReachable(leader, by: agent) {
            var times = random.fork("replay \(agent.number) \(agent.incarnation)")
            server.catchUpStart = now + times.duration(in: Self.catchUpDelay)
        }

        if plan.beginsBoltDB {
            withLocal(of: agent) { $0.emit(.file(.write(.data, id: LogFormat.markerFile, []))) }
        }

        guard logFormat(of: agent) == .wal else { return }

        agent.metrics.count(.walStatistics, ["stable_gets"], by: server.raft.log.isEmpty ? 3 : 1, at: now)
        agent.metrics.count(.walStatistics, ["stable_sets"], at: now)
    }

    /// The time for which a restarted server serves stale reads from its last snapshot (measured with 1.22.0).
    private static let catchUpDelay: Range<Duration> = .milliseconds(100)..<(.milliseconds(400))

    /// Logs the agent's listen addresses, as far as the configuration determines them.
    private func logListeners(of agent: Agent) {
        guard agent.configuration.isObserved else { return }

        let addresses = agent.configuration.addresses
        // The system chooses the port later if it is 0.
        func known(_ all: [ConfiguredAddress]) -> [ConfiguredAddress] {
            all.filter {
                if case .ip(_, port: 0) = $0 {
                    false
                } else {
                    true
                }
            }
        }

        for address in known(addresses.dns) {
            for network in ["udp", "tcp"] {
                let values: AgentLog.Values = ["address": address.description, "network": network]
                log(.info, AgentLog.Line("agent", "Started DNS server", values), of: agent)
            }
        }

        for (name, listeners) in [("http", addresses.http), ("https", addresses.https)] {
            for address in known(listeners) {
                let values: AgentLog.Values = [
                    "address": address.description,
                    "network": address.isUnix ? "unix" : "tcp",
                    "protocol": name,
                ]
                log(.info, AgentLog.Line("agent", "Starting server", values), of: agent)
            }
        }
    }

    /// The time that a server takes to find its peers.
    private static let peerDiscoveryTime: Range<Duration> = .milliseconds(20)..<(.milliseconds(120))

    /// Registers the configured services and checks, then the stored ones, and starts anti-entropy.
    private func startLocal(of agent: Agent, _ plan: AgentPlan) {
        loadTokens(of: agent)
        let usesACLs = agent.configuration.acl.isEnabled || agents[0].configuration.acl.isEnabled
        withLocal(of: agent) { local in
            local.seedToken = usesACLs ? simulationToken : ""
            local.registerDefinitions(of: plan.configuration, and: plan.registrations, at: now)

            // A resumed agent first needs its in-memory state and the central configuration of its proxies to be
            // restored.
            if plan.isResumed {
                local.restartSync(after: .milliseconds(20), at: now)
            } else {
                local.start(at: now)
            }
        }
    }

    func makeServer(_ plan: AgentPlan, _ random: SeededRandom, isDurable: Bool) -> Server {
        let stored = plan.durable ?? plan.initialState
        var durable = stored?.raft ?? RaftDurableState()
        if plan.losesLog {
            // Both formats keep their snapshots in the same folder.
            let snapshot = durable.log.snapshot
            durable = RaftDurableState()
            durable.term = snapshot?.term ?? 0
            if let snapshot {
                durable.log.reset(to: snapshot)
            }
        }

        var raft = RaftNode<Command>(
            id: ServerID(plan.identity.nodeID),
            durable: durable,
            timings: plan.raftTimings,
            random: random.fork("raft")
        )

        raft.preVote = plan.configuration.preVote
        raft.reportsEvents = plan.configuration.isObserved
        let server = Server(
            raft: raft,
            isDurable: isDurable,
            release: plan.identity.release,
            random: random.fork("ids")
        )

        if let range = IPNetwork(plan.configuration.connect.virtualRangeV4) {
            server.store.virtualRange = range
        }

        server.incoming = stored?.state
        return server
    }
}
