// SPDX-License-Identifier: MIT

/// Applies the events of a world that several processes share.
extension World {
    /// Creates a world without agents, for processes to join.
    ///
    /// - Parameter indexBeforeReset: the `lastIndex` of the world that a reset replaces with this one.
    package convenience init(
        sharedWithSeed seed: UInt64,
        recording: RecordingTarget?,
        now: Instant,
        indexBeforeReset: UInt64 = 0
    ) {
        var plan = WorldPlan(agents: [], seed: seed, isMultiProcess: true, recording: recording)
        plan.indexBeforeReset = indexBeforeReset
        self.init(plan, now: now)
    }

    package func apply(_ event: ReplicatedEvent, at time: Instant) throws(FormatError) {
        let savedReplicate = replicate.take()
        defer { self.replicate = savedReplicate }
        cluster.advance(to: max(time, cluster.now))

        switch event {
        case .world, .reset, .time, .checkpoint:
            break
        case .takeover:
            stepDownLeaders(of: cluster.agents[...])
        case .input(let input):
            // Input from a peer is untrusted.
            if let agent = input.recipient, !cluster.agents.indices.contains(agent) {
                break
            }
            try apply(input)
        }

        // Clients don't wait in real time for RPCs between agents, just as in a single-process cluster.
        cluster.settleRequests(upTo: time + Cluster.maxClockLead)
    }

    /// Makes leaders step down when the world has diverged from another copy. The same leaders may still append entries
    /// in that copy, and two different entries must never have the same term and index. So they can't wait for their
    /// leases to expire.
    package func stepDownLeaders(of agents: ArraySlice<Agent>) {
        for agent in agents {
            cluster.withRaft(agent) {
                if $0.isLeader {
                    $0.loseQuorum()
                }
            }
        }
    }

    /// Starts a process's agents. An agent that the cluster already knows is restarted, with its data if the process
    /// still has it.
    func processJoined(_ process: PeerHello, with records: [AgentRecord]) throws(FormatError) {
        if replicateOrRecord(.processJoined(process: process, records)) {
            return
        }

        cluster.membership.federate(process.datacenter, with: process.federation)
        var numbers: [Int] = []
        for record in records {
            let agent = admit(try record.plan(), of: process)
            agent.tokens.load(record.tokens)
            agent.disk[.data][AgentTokens.fileName] = record.data.files.file(AgentTokens.fileName)
            numbers.append(agent.number)
        }

        processes[process.name] = numbers
        launchTimes[process.name] = process.launchedAt
        scheduleSync(numbers)
        cluster.topologyChanged()
        cluster.settle()
    }

    /// Starts an agent of a process, or reuses the matching known agent.
    private func admit(_ plan: AgentPlan, of process: PeerHello) -> Agent {
        var plan = plan
        let own = (processes[process.name] ?? []).map { cluster.agents[$0] }
        var known = own.first { $0.identity.isSameNode(as: plan.identity) }
        if let known, canContinue(known, in: process), known.disk.hasSameRegistrations(as: plan.registrations) {
            if !known.faults.isFrozen {
                cluster.thaw(known)
            }
            return known
        }

        var conflictingAgent: Agent?
        if let holder = cluster.nameHolder(for: plan.identity) {
            if holder === known {
                plan.identity.nameClaim = .holds
            } else if plan.identity.nameClaim == .holds, known == nil, cluster.links.hasProcessEnded(holder) {
                // The agent has moved to another address.
                processes = processes.mapValues { $0.filter { $0 != holder.number } }
                known = holder
            } else if plan.identity.nameClaim == .holds {
                let losesVote = !plan.identity.isServer && cluster.links[holder.machine] == .running
                plan.identity.nameClaim = losesVote ? .lost : .waits
                conflictingAgent = holder
            }
        }

        if plan.durable != nil, cluster.joinsExistingGroup(plan) {
            plan.durable = DurableState()
        }

        if let known {
            readmit(known, as: plan, in: process)
        } else {
            plan.name = cluster.unusedName(for: plan.identity)
            cluster.start(plan)
        }

        let agent = known ?? cluster.agents[cluster.agents.count - 1]
        if let conflictingAgent {
            cluster.logNameConflict(of: agent, with: conflictingAgent)
        }

        // The agent is new in this world, but its process is older.
        if plan.isRestarted {
            agent.server?.autopilot.startedAt = min(process.joinStartedAt, cluster.now)
        }

        return agent
    }

    /// Returns true if a client agent can keep running, because its process has only rejoined and not restarted. An
    /// agent that is waiting for its process to finish some work must restart, or it would wait forever.
    private func canContinue(_ agent: Agent, in process: PeerHello) -> Bool {
        agent.server == nil && cluster.links[agent.machine] != .dead && launchTimes[process.name] == process.launchedAt
            && agent.streams.isEmpty && !cluster.requests.isAwaitingEffectResults
    }

    private func readmit(_ agent: Agent, as plan: AgentPlan, in process: PeerHello) {
        let isSame = agent.identity.nodeID == plan.identity.nodeID
        // A new process retries its join request until it is admitted, so the request can arrive twice.
        if isSame,
            !plan.isRestarted,
            cluster.links[agent.machine] != .dead,
            agent.startedAt >= process.joinStartedAt
        {
            return
        }

        // After a rollback, the process has no log, but it is still the same server.
        let isRolledBack =
            isSame && agent.disk.file(LogFormat.markerFile) == nil
            && plan.registrations.file(LogFormat.markerFile) != nil
        cluster.cancelRestart(of: agent.number)
        cluster.crash(agent)
        let recovery = plan.registrations.file(PeersFile.recoveryMarkerName)

        if let recovery, recovery != agent.disk.file(PeersFile.recoveryMarkerName), let state = plan.durable {
            agent.server?.adopt(state)
            agent.disk.apply(.write(.data, id: PeersFile.recoveryMarkerName, recovery))
        } else {
            agent.server?.adoptNewerData(of: plan, since: readyAt)
        }

        // Only the agent's own process acknowledges registrations, and it may have done so in another world.
        for folder in LocalFiles.registrationFolders {
            agent.disk[folder] = plan.registrations[folder]
        }

        agent.configuration = plan.configuration
        let changesRole = agent.identity.isServer != plan.identity.isServer
        agent.identity = plan.identity
        if changesRole {
            cluster.adoptRole(of: agent)
        }

        // A client agent without registrations has only its ID and serf's files.
        let isSameClient = isSame && !plan.identity.isServer && !plan.registrations[.serf].isEmpty
        cluster.restart(
            agent,
            wipingData: !plan.isRestarted && !isRolledBack && !isSameClient,
            hasNewID: !isSame,
            newServerData: changesRole ? plan.durable : nil
        )
    }

    /// Schedules another catalog sync for new servers. Their first sync often fails, because they do not know the
    /// leader's address yet.
    private func scheduleSync(_ newAgents: [Int]) {
        for agent in newAgents.map({ cluster.agents[$0] }) where agent.identity.isServer {
            cluster.runAfter(.seconds(1), at: agent) { cluster in
                cluster.withLocal(of: agent) { $0.serverCameUp(at: cluster.now) }
            }
        }
    }

    func processExited(_ process: String) {
        if replicateOrRecord(.processExited(process: process)) {
            return
        }

        for agent in processes[process] ?? [] {
            cluster.cancelRestart(of: agent)
            cluster.crash(cluster.agents[agent])
        }
    }

    /// Freezes the agents of a hung process, or resumes them when it responds again.
    func processHung(_ process: String, hasRecovered: Bool) {
        if replicateOrRecord(.processHung(process: process, hasRecovered: hasRecovered)) {
            return
        }

        for agent in (processes[process] ?? []).map({ cluster.agents[$0] }) where !agent.faults.isFrozen {
            if hasRecovered {
                cluster.thaw(agent)
            } else {
                cluster.freeze(agent)
            }
        }
    }

    package func processLeaving(_ process: String) {
        if replicateOrRecord(.processLeaving(process: process)) {
            return
        }

        // A process that has never shared its world is not listed.
        for number in processes.isEmpty ? Array(cluster.agents.indices) : processes[process] ?? [] {
            cluster.leave(cluster.agents[number]) { cluster in
                cluster.effects.append(.stop(agent: number))
            }
        }
    }

    package func processTerminating(_ process: String) {
        if replicateOrRecord(.processTerminating(process: process)) {
            return
        }

        for number in processes[process] ?? [] {
            cluster.terminate(cluster.agents[number]) { cluster in
                cluster.effects.append(.stop(agent: number, status: 1))
            }
        }
    }

    /// Returns the state of a process's agents.
    ///
    /// - Parameter observer: an agent of the calling process; nil if it has none yet.
    package func state(of process: String, seenBy observer: Agent?) -> ProcessState {
        let agents = (processes[process] ?? []).map { cluster.agents[$0] }
        var state = ProcessState()
        state.hasServer = agents.contains { $0.identity.isServer }
        state.isIneligibleToVote = agents.contains { agent in
            agent.identity.nameClaim != .holds
                || [.leaving, .left].contains(cluster.membership.status(of: agent, seenBy: agent))
        }

        state.isRunning = agents.contains { cluster.links[$0.machine] != .dead }
        state.isHung = agents.contains { cluster.links[$0.machine] == .frozen && !$0.faults.isFrozen }
        guard let observer else { return state }

        state.hasLeft = agents.allSatisfy { agent in
            let isReplaced = agent.identity.nameClaim != .holds && cluster.links.hasProcessEnded(agent)
            return isReplaced || cluster.membership.status(of: agent, seenBy: observer) == .left
        }

        return state
    }

    /// Returns the process whose server leads a datacenter.
    package func leader(of datacenter: String) -> String? {
        guard let leader = cluster.leader(of: datacenter)?.number else { return nil }
        return processes.first { $0.value.contains(leader) }?.key
    }

    /// Advances the clock until every datacenter has a leader, by at most 30 seconds.
    package func electLeaders() {
        let datacenters = Set(cluster.serverAgents.map(\.identity.datacenter))
        let limit = cluster.now + .seconds(30)
        while !datacenters.allSatisfy({ cluster.leader(of: $0)?.server?.isReplaying == false }),
            let next = cluster.machines.nextDeadline,
            next <= limit
        {
            cluster.advance(to: next)
        }
    }
}

/// Accessors for the `fake-consul` executable, which cannot use the cluster's internal components.
extension World {
    package var now: Instant { cluster.now }

    /// The time of the cluster's next event.
    package var nextDeadline: Instant? { cluster.machines.nextDeadline }

    package var hasInstances: Bool { cluster.instances.all.contains(where: \.exists) }

    /// The effects that restart all unfinished fetches.
    package var pendingFetches: [Effect] { cluster.requests.fetches.all.map { .fetch(agent: $0.agent, $0.request) } }

    package func agents(of process: String) -> [Agent] {
        (processes[process] ?? []).map { cluster.agents[$0] }
    }

    /// Returns the addresses of configured instances, as `host:port`.
    package func instanceLocations(of settings: InstanceSettings) -> [String] {
        let datacenter = settings.datacenter.isEmpty ? cluster.agents[0].identity.datacenter : settings.datacenter
        return cluster.members(of: Instances.Group(service: settings.service, datacenter: datacenter)).map(\.location)
    }

    /// Returns true if a client's request is only waiting for RPCs between agents that are about to arrive.
    package func canRequestsProgress(at time: Instant) -> Bool {
        cluster.nextStepOfRequests(upTo: time + Cluster.maxClockLead) != nil
    }

    package func areFederated(_ datacenter: String, _ other: String) -> Bool {
        cluster.membership.areFederated(datacenter, other)
    }

    /// Returns the agent that is waiting for the result of a probe, a handler, a fetch or a command, or nil.
    package func agent(running effect: Effect) -> Int? {
        switch effect {
        case .probe(let id, _): cluster.probes.purpose(of: id)?.agent
        case .callHandler(let id, _): watches.agent(awaiting: id)
        case .fetch(let agent, _): agent
        case .command(let id, _): cluster.agent(of: id)
        default: nil
        }
    }

    package func isRunning(_ agent: Agent) -> Bool {
        cluster.links[agent.machine] == .running
    }

    /// Records in the agents' data that they have left, when the process exits without waiting for that.
    package func persistLeave(of agents: ArraySlice<Agent>) {
        for agent in agents {
            for wan in agent.identity.poolsAreWAN {
                cluster.membership.knownMembers.recordLeave(of: agent, wan: wan)
            }
        }
    }

    /// Makes the agents of a standalone process respond to their pending requests before it exits.
    package func shutDown(_ agents: ArraySlice<Agent>) {
        // A replay should end with running agents.
        recorder?.end()
        for agent in agents where cluster.links[agent.machine] == .running {
            cluster.shutDown(agent)
        }

        cluster.settle()
    }
}

extension Agent {
    /// The number of Raft log entries that the agent has stored; 0 for a client agent.
    package var storedEntries: LogIndex { server?.raft.log.lastIndex ?? 0 }
}

extension LocalFiles {
    fileprivate static let registrationFolders: [LocalFile.Folder] = [.services, .checks, .checkState]

    fileprivate func hasSameRegistrations(as other: LocalFiles) -> Bool {
        Self.registrationFolders.allSatisfy { self[$0] == other[$0] }
    }
}

extension Server {
    /// Adopts the data that a process stored in another world, if it is newer than this copy or has another node ID.
    /// Data that is older than this world is ignored, because it predates a reset.
    fileprivate func adoptNewerData(of plan: AgentPlan, since start: Instant) {
        guard let state = plan.durable,
            let last = state.raft.log.heldEntries.last,
            last.index > raft.log.lastIndex || last.term > raft.log.lastTerm || ServerID(plan.identity.nodeID) != id,
            last.proposedAt >= start
        else {
            return
        }

        adopt(state)
    }

    /// Replaces the data from which the server's next process starts.
    fileprivate func adopt(_ state: DurableState) {
        raft.term = state.raft.term
        raft.votedFor = state.raft.votedFor
        raft.log = state.raft.log
        snapshotState = state.state
    }
}
