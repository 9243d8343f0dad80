// SPDX-License-Identifier: MIT

/// Starts, freezes and stops the processes of agents.
extension Cluster {
    /// Kills an agent's process immediately, like `kill -9`. Its clients' connections are reset, and new ones are
    /// refused.
    func crash(_ agent: Agent) {
        guard links[agent.machine] != .dead else { return }

        links[agent.machine] = .dead
        record(.process(agent: agent.number, .dead))
        discardProcessState(agent)
        tcp.processEnded(on: agent.machine)
        rpc.processEnded(agent)
        streams.processEnded(agent)
        effects.append(.refuseConnections(agent: agent.number))
        topologyChanged(at: agent)
        agent.adoptReloadedConfiguration()
        agent.onExit.take()?(self)
    }

    /// Stops an agent as SIGTERM does: with a leave if `leave_on_terminate` is set. An agent that is already leaving
    /// continues.
    func stopGracefully(_ agent: Agent) {
        guard agent.configuration.leave.onTerminate else {
            if !agent.hasBegunLeave {
                terminate(agent)
            }
            return
        }

        if !agent.hasBegunLeave {
            leave(agent)
        }

        runAfter(Self.gracefulTimeout, at: agent) { cluster in cluster.terminate(agent) }
    }

    /// The time after a signal at which Consul exits even though its leave is not complete.
    package static let gracefulTimeout = Duration.seconds(15)

    /// Shuts an agent down without a leave. Waiting requests get their responses, then the process exits. `completion`
    /// is called just before that.
    func terminate(_ agent: Agent, then completion: @escaping (Cluster) -> Void = { _ in }) {
        guard links[agent.machine] == .running else { return crash(agent) }

        shutDown(agent)
        // Responses to other agents need some time to be sent.
        runAfter(agents.count == 1 ? .zero : .milliseconds(2), at: agent) { cluster in
            // Some requests may have arrived meanwhile. A leader's uncommitted writes fail when its Raft node stops.
            cluster.endRequests(of: agent)
            if agent.isLeader {
                cluster.withRaft(agent) { $0.stepDown() }
            }
            completion(cluster)
            cluster.crash(agent)
        }
    }

    /// Makes an agent respond to its waiting requests and stop forwarding. Its process must exit next.
    func shutDown(_ agent: Agent) {
        log(.info, AgentLog.Line("agent", "Requesting shutdown"), of: agent)
        agent.isTerminating = true
        agent.savedEventTime.flush()
        endRequests(of: agent)
        log(.info, AgentLog.Line("agent", "consul \(agent.kind) down"), of: agent)
        log(.info, AgentLog.Line("agent", "shutdown complete"), of: agent)
    }

    /// Starts a new process for an agent whose previous process has exited.
    ///
    /// - Parameters:
    ///   - wipingData: True to start with an empty data directory. The agent then gets a new node ID, unless its
    ///     configuration has one.
    ///   - hasNewID: True if the agent has its new node ID already.
    ///   - replayTime: See `AgentPlan.replayTime`.
    ///   - newServerData: The Raft data of a server whose previous process was a client agent.
    func restart(
        _ agent: Agent,
        wipingData: Bool = false,
        hasNewID: Bool = false,
        replayTime: Duration? = nil,
        newServerData: DurableState? = nil
    ) {
        guard links[agent.machine] == .dead else { return }

        setPower(true, of: [agent.number])
        var random = self.random.fork("agent \(agent.number)").fork("process \(agent.incarnation + 1)")
        var durable = newServerData ?? DurableState()
        if wipingData {
            agent.disk = LocalFiles()
            agent.savedEventTime = SavedEventTime()
            // The IDs of a copy come from the catalog of its source, not from `node_id`.
            let isFixed = !agent.configuration.identity.nodeID.isEmpty && agent.configuration.sourceNode == nil
            if !isFixed, !hasNewID {
                agent.identity.nodeID = random.uuid()
            }

            effects.append(.wipe(agent: agent.number))
            if agent.identity.isServer {
                clearBodyCaches()
                applied.removeAll()
            }
        } else if let server = agent.server {
            durable.raft = server.raft.durable
            durable.state = server.snapshotState
        }

        var plan = AgentPlan(agent.configuration, generatedNodeID: agent.identity.nodeID)
        plan.identity = agent.identity
        plan.durable = durable
        plan.replayTime = replayTime
        plan.registrations = agent.disk
        guard wipingData || ingestPeersFile(of: agent, into: &plan) else { return }

        let isDurable = agent.server?.isDurable ?? (newServerData != nil)
        let server = agent.identity.isServer ? makeServer(plan, random, isDurable: isDurable) : nil
        let knowsMembers = !wipingData && hasMembersInSnapshot(agent)
        agent.beginProcess(server: server, random: random.fork("local"), at: now)
        applyFaultSettings(agent)
        links[agent.machine] = .running
        record(.process(agent: agent.number, .running))
        effects.append(.acceptConnections(agent: agent.number))
        if knowsMembers {
            agent.hasMembersToRejoin = true
            decideRejoinRaces(of: agent, &plan)
        }
        startProcess(of: agent, plan)
        topologyChanged(at: agent)
    }

    /// Returns true if the process that has exited has left members in serf's snapshot, which the next one rejoins.
    private func hasMembersInSnapshot(_ agent: Agent) -> Bool {
        if isMultiProcess {
            return !membership.knownMembers.peers(of: agent, wan: false).isEmpty
        }
        return agents.count > 1 && (!agent.hasBegunLeave || agent.configuration.join.rejoinAfterLeave)
    }

    /// The measured chances that serf's rejoin comes before `retry_join`, and before the first queries of watches.
    private static let rejoinBeforeRetryJoin = Ratio(2, in: 5)
    private static let rejoinBeforeWatches = Ratio(3, in: 4)

    /// Decides the races between serf's `handleRejoin` and the rest of an agent's start. That join accepts old events,
    /// whereas `retry_join` ignores them. A watch that comes before it finds no server, and backs off.
    private func decideRejoinRaces(of agent: Agent, _ plan: inout AgentPlan) {
        let joinTime = Joins.startDelay.maximum + .milliseconds(1)
        let hasRetryJoin = !isMultiProcess || !agent.configuration.join.lan.isEmpty
        if !hasRetryJoin || random.gossipRaces.chance(Self.rejoinBeforeRetryJoin) {
            agent.acceptsOldEvents = true
            // Serf's next line after these events is due just when it may flush again.
            if random.gossipRaces.chance(Ratio(1, in: 2)) {
                runAfter(joinTime, at: agent) { _ in agent.savedEventTime.flush() }
            }
        }

        if !agent.identity.isServer, random.gossipRaces.chance(Self.rejoinBeforeWatches) {
            var state = WatchState()
            state.retryAt = now + joinTime
            plan.watchStates = agent.configuration.watches.map { _ in state }
        }
    }

    /// Suspends an agent's process, like SIGSTOP. Its kernel still accepts connections, but no request is handled and
    /// no timer fires.
    func freeze(_ agent: Agent) {
        guard links[agent.machine] == .running else { return }
        links[agent.machine] = .frozen
        record(.process(agent: agent.number, .frozen))
        topologyChanged(at: agent)
    }

    /// Resumes a frozen process. `Machines.release` orders its overdue timers and what has arrived in its sockets.
    func thaw(_ agent: Agent) {
        guard links[agent.machine] == .frozen else { return }
        links[agent.machine] = .running
        record(.process(agent: agent.number, .running))
        machines.release(agent.machine)
        topologyChanged(at: agent)
    }

    /// Switches the machines of agents and service instances on or off. Switch them off before killing their processes,
    /// which would otherwise close their connections.
    func setPower(_ isOn: Bool, of numbers: [Int]) {
        let changed = numbers.filter { links.hasPower(MachineID($0)) != isOn }
        for number in changed {
            links.setPower(isOn, of: MachineID(number))
            guard let instance = instances[number] else { continue }

            if isOn {
                resetConnections(to: instance)
            } else if links[instance.machine] == .dead, instance.exists {
                // The shell needs a listener to ignore connection attempts.
                effects.append(.acceptConnections(agent: number))
            }
        }

        if changed.contains(where: agents.indices.contains) {
            topologyChanged()
        }
    }

    /// Closes the port of an instance without a process, and fails the calls that wait for it.
    func resetConnections(to instance: Instance) {
        machines.drop(instance.machine, in: self)
        requests.dropWaiting(at: instance.number)
        effects.append(.refuseConnections(agent: instance.number))
    }

    /// Discards everything that a process had in memory.
    private func discardProcessState(_ agent: Agent) {
        for event in agent.localTimers.values {
            machines.cancel(event)
        }

        agent.localTimers = [:]
        agent.savedEventTime.discardBuffer()
        if let server = agent.server {
            for event in server.timers.values {
                machines.cancel(event)
            }

            server.timers = [:]
            endLeadership(of: server)
            server.discardCallbacks()
        }

        requests.processEnded(agent)
        setWatchesRunning?(false, agent)
        agent.remoteExec?.end()

        for id in probes.removeProbes(agent.number) {
            effects.append(.cancelProbe(id))
        }

        machines.drop(agent.machine, in: self)
    }

    /// Must be called immediately after every change to `links`. If only one agent's process has changed, pass that
    /// agent.
    func topologyChanged(at agent: Agent? = nil) {
        checkQuiescence()
        tcp.linksChanged(at: agent?.machine)
        membership.topologyChanged(at: agent, join: joins.begin)
        linkQualitiesChanged(includesCuts: agent == nil)
        watchPeriodicCalls()
        serverAgents.forEach(countContacts)
        if let agent, agent.configuration.isObserved {
            agent.metrics.setFrozen(links[agent.machine] == .frozen, at: now)
        }

        if agent == nil, !instances.isEmpty {
            effects.append(.adjustConnections(instance: nil))
        }
    }

    // MARK: Leaving (`consul agent/consul/server.go Leave`)

    /// The maximum time that a server waits to be removed from its Raft group.
    private static let removalGrace = Duration.seconds(5)

    /// Makes an agent leave gracefully. `completion` is called when it has left, shortly before its process exits.
    func leave(_ agent: Agent, then completion: @escaping (Cluster) -> Void = { _ in }) {
        log(.info, AgentLog.Line("agent.\(agent.kind)", "\(agent.kind) starting leave"), of: agent)
        agent.hasBegunLeave = true
        let done = { (cluster: Cluster) in cluster.terminate(agent, then: completion) }
        guard let server = agent.server else { return membership.leave(agent, wan: false, then: done) }

        giveUpLeadership(of: agent, server) { cluster in cluster.leavePools(agent, server, then: done) }
    }

    /// Gives the clients of a leaving server time to notice, then waits for its removal from the Raft group.
    private func drain(_ agent: Agent, _ server: Server, then done: @escaping (Cluster) -> Void) {
        agent.isLeaving = true
        let time = agent.configuration.performance.leaveDrainTime
        let values: AgentLog.Values = ["drain_time": time]
        log(.info, AgentLog.Line("agent.server", "Waiting to drain RPC traffic", values), of: agent)
        runAfter(time, at: agent) { cluster in
            cluster.awaitRemoval(of: agent, server, until: cluster.now + Self.removalGrace, then: done)
        }
    }

    /// Transfers leadership to another server. If that fails, the leader removes itself from the Raft group.
    private func giveUpLeadership(of agent: Agent, _ server: Server, then completion: @escaping (Cluster) -> Void) {
        guard server.isLeader,
            server.raft.membership.latest.servers.count(where: { $0.suffrage == .voter }) > 1
        else {
            return completion(self)
        }

        transferLeadership(from: agent, to: nil) { cluster, error in
            if error != nil {
                cluster.removeFromGroup(server.id, by: agent)
            }
            completion(cluster)
        }
    }

    private func leavePools(_ agent: Agent, _ server: Server, then done: @escaping (Cluster) -> Void) {
        let leaveLAN = { (cluster: Cluster) in
            cluster.membership.leave(agent, wan: false) { $0.drain(agent, server, then: done) }
        }
        agent.identity.isInWANPool ? membership.leave(agent, wan: true, then: leaveLAN) : leaveLAN(self)
    }

    private func awaitRemoval(
        of agent: Agent,
        _ server: Server,
        until limit: Instant,
        then done: @escaping (Cluster) -> Void
    ) {
        let isMember = server.raft.membership.latest.contains(server.id)
        if server.isLeader || !isMember {
            return done(self)
        }
        if now >= limit {
            let message = "failed to leave raft configuration gracefully, timeout"
            log(.warn, AgentLog.Line("agent.server", message), of: agent)
            return done(self)
        }

        runAfter(.milliseconds(50), at: agent) { cluster in
            cluster.awaitRemoval(of: agent, server, until: limit, then: done)
        }
    }
}
