// SPDX-License-Identifier: MIT

/// Multi-process support. Each process simulates the whole world, but has sockets only for its own agents.
extension Host {
    /// Lets other processes join this one, and this one join others.
    ///
    /// Processes with several agents or with service instances always run standalone.
    func startReplication(_ configuration: AgentConfiguration) throws(IOError) {
        let identity = plan.agents[0].identity
        let join = configuration.join
        if plan.hasInstances, !join.lan.isEmpty || !join.wan.isEmpty {
            throw IOError("an agent with instances cannot join other processes: add agents with -sim-clients instead")
        }

        guard plan.agents.count == 1, !plan.hasInstances else { return }

        var own = PeerHello(identity, startingAt: loop.clock.now)
        own.gossipKeyHash =
            configuration.encryption.key.isEmpty ? [] : SHA256.hash(Array(configuration.encryption.key.utf8))
        let replication = ReplicationTransport(self, own: own)
        let addresses = configuration.addresses
        var endpoints = [
            (addresses.serfLAN, identity.serfLANPort, JoinPurpose.lan),
            (addresses.serfWAN, identity.serfWANPort, .wan),
        ]

        for case .ip(let ip, let port) in identity.isServer ? addresses.grpcTLS : [] {
            endpoints.append((ip, port, .peering))
        }

        for (ip, port, purpose) in endpoints where port > 0 {
            let address = ListenAddress.tcp(ip: ip.description, port: UInt16(clamping: port))
            do throws(IOError) {
                try replication.listen(at: address, for: purpose)
            } catch {
                // Agents that don't join anything may be configured with the same port, so only fail if this one joins.
                if purpose == .lan && !join.lan.isEmpty || purpose == .wan && !join.wan.isEmpty {
                    throw error
                }
            }
        }

        self.replication = replication
    }

    /// True while this process's agents are waiting to join a world. Clients have to wait during that time.
    var isJoiningWorld: Bool { replication?.core.isJoining == true }

    /// The number of this process's first agent in the world.
    var firstAgent: Int { replication?.firstAgent ?? 0 }

    /// This process's agents. Empty while it is joining a shared world.
    var ownAgents: ArraySlice<Agent> {
        world.cluster.agents.dropFirst(firstAgent).prefix(plan.agents.count)
    }

    /// Returns one of this process's agents. While the process is joining a world, returns the agent from the previous
    /// world.
    func ownAgent(_ number: Int) -> Agent {
        ownAgents.dropFirst(number).first ?? (replication?.previousAgents ?? [])[number]
    }

    /// Writes a line to an agent's log.
    func writeLog(
        _ level: LogLevel,
        _ message: String,
        _ values: KeyValuePairs<String, String> = [:],
        at agent: Int = 0
    ) {
        world.cluster.log(level, AgentLog.Line("agent", message, values), of: ownAgent(agent))
    }

    /// Makes this process's agent leave the cluster before the process exits. Returns false if there are no peers.
    func leaveCluster() -> Bool {
        guard let replication, replication.usesReplicatedLog, !isJoiningWorld else {
            for agent in ownAgents {
                world.cluster.membership.knownMembers.recordLeave(of: agent)
            }
            performEffects()
            return false
        }

        replication.handle(.proposed(.input(.processLeaving(process: replication.core.localPeer.name))))
        return true
    }

    /// Makes this process's agent respond to its blocking queries before the process exits. Returns false if the
    /// process is standalone.
    func terminateInCluster() -> Bool {
        guard let replication, replication.usesReplicatedLog, !isJoiningWorld else { return false }
        world.processTerminating(replication.core.localPeer.name)
        return true
    }

    /// Makes the agents of a standalone process respond to their pending requests.
    func shutDownOwnAgents() {
        // A replay should end with running agents.
        world.recorder?.end()
        for agent in ownAgents where world.cluster.links[agent.machine] == .running {
            world.cluster.shutDown(agent)
        }

        world.cluster.settle()
        performEffects()
        flushDirectories()
        http?.flush()
    }

    /// The number of Raft log entries that this process's servers have stored.
    var storedEntries: LogIndex { ownAgents.reduce(0) { $0 + ($1.server?.raft.log.lastIndex ?? 0) } }

    // MARK: Joining a shared world

    /// Replaces the current world with an empty one. Pending client requests get their responses from the new world.
    func enterWorld(seed: UInt64, at time: Instant) {
        if replication?.mode == .replaying {
            // Reset the clients' connections, because the peers may already have executed their requests.
            for agent in plan.agents.indices {
                refuseConnections(to: agent, because: .process)
            }
        }

        for agent in plan.agents.indices {
            refuseConnections(to: agent, because: .joiningWorld)
        }

        cancelPendingWork(keepingClients: true)
        if !ownAgents.isEmpty {
            replication?.previousAgents = Array(ownAgents)
        }

        world = World(
            WorldPlan(agents: [], seed: seed, isMultiProcess: true, recording: plan.recording),
            now: time
        )

        replication?.firstAgent = .max
        replication?.deferredProbes = [:]
        restartStreams()
        clock = VirtualClock(realTime: loop.clock.now, virtualTime: max(time, now))
    }

    /// Serves this process's agents in the shared world.
    func serve(_ agents: [Int], through replication: ReplicationTransport) {
        replication.firstAgent = agents.first ?? 0
        world.replicate = { [unowned replication] in replication.handle(.proposed(.input($0))) }

        if replication.mode == .replaying {
            return
        }

        acceptAllConnections()
        // A client agent may have kept running in this world while its process was disconnected.
        startProbes(replication.deferredProbes)
        replication.deferredProbes = [:]

        for waiting in http?.pendingRequests ?? [] {
            received(waiting.request, id: waiting.id, at: waiting.listener)
        }

        storeData()
    }

    /// Restarts the shared world with the agents of the same processes and without any data.
    func resetShared(_ processes: [PeerHello], seed: UInt64, at time: Instant) {
        let old = world
        let clock = clock

        // The agents of exited processes crash again as soon as their peers notice that they are missing.
        let all = processes.map { process in
            let agents = (old.processes[process.name] ?? []).map { old.cluster.agents[$0] }
            return (process, agents.map(AgentRecord.init(withoutDataOf:)))
        }

        cancelPendingWork()
        forEachDirectory { (directory) throws(IOError) in try directory.wipe() }
        enterWorld(seed: seed, at: time)

        for (process, agents) in all {
            try? world.apply(.input(.processJoined(process: process, agents)), at: time)
        }

        world.electLeaders()
        // `enterWorld` starts a new clock. Restore the old one, which may be paused.
        self.clock = clock
        self.clock.advance(by: max(.zero, world.cluster.now - now), at: loop.clock.now)

        if let replication {
            serve(world.processes[replication.core.localPeer.name] ?? [], through: replication)
        }
    }

    /// Overwrites the data directories with the state of this process's agents in the shared world. While the process
    /// was disconnected, its peers may have continued as if its agents were still storing entries.
    private func storeData() {
        for (number, agent) in ownAgents.enumerated() {
            do throws(IOError) {
                for (name, file) in agent.disk[.serf].pairs {
                    try directories[number]?.perform(.write(.serf, id: name, file))
                }

                if agent.server == nil {
                    continue
                }

                let data = AgentData(agent)
                try directories[number]?.replace(snapshot: data.snapshot, records: data.log)
            } catch {
                fail(error)
            }
        }
    }

    /// Continues standalone, with a partition around this process's agents.
    func runStandalone() {
        world.replicate = nil
        let names = ownAgents.map { Selector(stringLiteral: $0.name) }
        _ = try? inject(Injection(.partition([names])))
        world.stepDownLeaders(of: ownAgents)
        writeLog(.warn, "Lost contact with a majority of processes")
    }

    /// Resumes the agents' work outside the simulation after this process has rejoined its peers.
    func resumeExternalWork(_ probes: [ProbeID: Effect]) {
        acceptAllConnections()
        startProbes(probes)
        for fetch in world.cluster.requests.fetches.all {
            perform(.fetch(agent: fetch.agent, fetch.request))
        }
        storeData()
    }

    /// Starts the probes of this process's agents that have no result yet.
    private func startProbes(_ probes: [ProbeID: Effect]) {
        for (id, effect) in probes where world.cluster.probes.agent(of: id) != nil {
            perform(effect)
        }
    }

    // MARK: Running

    /// Runs the simulated clients of a shared world. The world's own time advances through the replicated log.
    func run(upTo now: Instant, with replication: ReplicationTransport) -> Instant? {
        // A pending command may be about to advance the clock by an amount that the cluster has already advanced.
        if pendingCommands.isEmpty {
            catchUpClock(at: now)
        }

        let time = clock.time(at: now)
        while let wake = sleepers.takeNext(upTo: time) {
            wake(true)
        }

        performEffects()
        performCommands()
        notifyWatchersIfChanged()
        let next = [replication.advance(to: time), sleepers.next].compactMap { $0 }.min()
        return next.flatMap { clock.realDeadline(of: $0) }
    }

    /// Executes a control command that affects every process of a shared world. Returns false for other commands.
    func performShared(
        _ command: ControlCommand,
        _ completion: @escaping (Result<Void, FaultError>) -> Void
    ) -> Bool {
        guard let replication, replication.core.isShared else { return false }

        switch command {
        case .advance(let duration, _):
            clock.advance(by: duration, at: loop.clock.now)
        case .advanceToNextEvent:
            guard let next = world.cluster.machines.nextDeadline else {
                completion(.failure(.noNextEvent))
                return true
            }
            clock.advance(by: max(.zero, next - now), at: loop.clock.now)
        case .reset:
            replication.reset(completion)
            return true
        default:
            return false
        }

        completion(.success(()))
        return true
    }

    // MARK: Effects

    /// Translates an effect to this process's request IDs and agent numbers. Returns nil if it is for another process.
    func localEffect(of effect: Effect) -> Effect? {
        guard let replication, replication.core.isShared else { return effect }

        if case .probe(let id, _) = effect, replication.mode == .replaying || ownAgents.isEmpty {
            replication.deferredProbes[id] = effect
        }
        if replication.mode == .replaying {
            return nil
        }

        switch effect {
        case .respond(let id, let response):
            if let id = own(id) {
                return .respond(id, response)
            }
            // Responses to reads have an index header.
            let isWrite = response.status == .ok && response.headers[.consulIndex] == nil
            if isWrite, ownAgents.first?.isLeader == true {
                replication.handle(.changedData(replication.lastEvent))
            }
            return nil
        case .begin(let id, let response):
            return own(id).map { .begin($0, response) }
        case .send(let id, let chunk):
            return own(id).map { .send($0, chunk) }
        case .end(let id):
            return own(id).map { .end($0) }
        case .hangUp(let id, let mode, let response):
            return own(id).map { .hangUp($0, mode, response) }
        case .drop(let id):
            return own(id).map { .drop($0) }
        case .respondDNS(let id, let message):
            return own(id).map { .respondDNS($0, message) }
        case .relay(let id, let request):
            return own(id).map { .relay($0, request) }
        case .control(let id, let command, let makeResponse):
            if let id = own(id) {
                return .control(id, command, makeResponse)
            }
            return command.affectsEveryProcess ? effect : nil
        case .persist(let agent, let change):
            // A process that is cut off from its peers does not persist its state.
            if replication.mode == .standalone {
                return nil
            }
            replication.handle(.changedData(replication.lastEvent))
            return own(agent).map { .persist(agent: $0, change) }
        case .file(let agent, let file):
            return own(agent).map { .file(agent: $0, file) }
        case .reload(let number, let agent):
            return own(agent).map { .reload(number, agent: $0) }
        case .refuseConnections(let agent):
            return own(agent).map { .refuseConnections(agent: $0) }
        case .acceptConnections(let agent):
            return own(agent).map { .acceptConnections(agent: $0) }
        case .closePort(let agent):
            return own(agent).map { .closePort(agent: $0) }
        case .openPort(let agent):
            return own(agent).map { .openPort(agent: $0) }
        case .wipe(let agent):
            return own(agent).map { .wipe(agent: $0) }
        case .stop(let agent, let status):
            return own(agent).map { .stop(agent: $0, status: status) }
        case .probe(let id, _):
            return world.cluster.probes.agent(of: id).flatMap(own) == nil ? nil : effect
        case .fetch(let agent, _):
            return own(agent) == nil ? nil : effect
        case .command(let id, .run):
            return world.cluster.agent(of: id).flatMap(own) == nil ? nil : effect
        case .connectToProcess(_, let agent, _, _):
            if own(agent) != nil {
                return effect
            }
            replication.deferredJoins.append(effect)
            return nil
        case .command, .cancelProbe, .queryResolver, .adjustConnections:
            return effect
        }
    }

    /// Returns a request's local ID, or nil if another process received the request. Read-only control API requests are
    /// not tagged with a process, because they are not replicated.
    private func own(_ id: RequestID) -> RequestID? {
        id.joinID == 0 || id.isTagged(replication?.core.joinID) ? id.untagged : nil
    }

    /// Returns an agent's local number, or nil if the agent belongs to another process.
    private func own(_ agent: Int) -> Int? {
        let number = agent - firstAgent
        return plan.agents.indices.contains(number) ? number : nil
    }
}

extension ControlCommand {
    /// True if every process of a shared world has to execute the command.
    fileprivate var affectsEveryProcess: Bool {
        switch self {
        case .pause, .resume, .advance, .advanceToNextEvent: true
        default: false
        }
    }
}
