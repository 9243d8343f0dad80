// SPDX-License-Identifier: MIT

/// Starts and ends a server's leadership, and forwards events to its leader routines.
extension Cluster {
    func changedRole(of agent: Agent, _ server: Server, to role: RaftRole) {
        if server.leadership != nil {
            logLostLeadership(of: agent)
        }

        endLeadership(of: server)
        if role == .leader {
            beginLeadership(of: agent, server, since: now)
        }

        countRole(role, of: agent, server)
        guard role == .leader else { return }

        log(.info, AgentLog.Line("agent.server", "cluster leadership acquired"), of: agent)
        announceLeader(agent)
        checkHealthBeforeLeading(agent, server)
        onMainThread(of: server) { cluster in
            cluster.withRaft(agent) { raft in
                guard let index = try? raft.proposeBarrier() else { return }

                agent.metrics.count(.raftBarrier, at: cluster.now)
                server.proposals[index] = { [term = raft.term] cluster, outcome in
                    if case .success = outcome {
                        // The server may have been elected again while it replayed its log.
                        guard server.raft.term == term else { return }
                        cluster.establish(agent, server)
                    } else {
                        let values: AgentLog.Values = ["error": "leadership lost while committing log"]
                        cluster.log(
                            .error,
                            AgentLog.Line("agent.server", "failed to wait for barrier", values),
                            of: agent
                        )
                    }
                }
            }
        }
    }

    /// Some of Consul's leader routines log their cancellation as a failure.
    private func logLostLeadership(of agent: Agent) {
        guard agent.configuration.isObserved else { return }

        let watch: AgentLog.Values = [
            "controller": "consul.io/reaper-controller",
            "managed_type": "internal.v1.Tombstone",
            "error": "rpc error: code = Canceled desc = context canceled",
        ]
        log(.warn, AgentLog.Line("agent.server.controller-runtime", "error received from watch", watch), of: agent)

        let message = "error performing anti-entropy sync of federation state"
        log(.error, AgentLog.Line("agent.server", message, ["error": "context canceled"]), of: agent)
        log(.info, AgentLog.Line("agent.server", "cluster leadership lost"), of: agent)
    }

    /// The time that a datacenter's first leader needs to write its initial state, with its log on a disk (measured
    /// with 1.22.7) and in memory.
    private static let initializationTime: Range<Duration> = .milliseconds(70)..<(.milliseconds(130))
    private static let devInitializationTime: Range<Duration> = .microseconds(500)..<(.milliseconds(2))

    /// Establishes the leadership after its barrier. After a cold start, the first leader already serves requests while
    /// it has no ACL tokens, no CA and no nodes.
    private func establish(_ agent: Agent, _ server: Server) {
        guard agent.configuration.simulation.startsCold, server.store.autopilot == nil else {
            return established(agent, server)
        }

        let term = server.raft.term
        var times = random.fork("initialization \(agent.number)")
        let range = agent.configuration.bootstrapsImplicitly ? Self.devInitializationTime : Self.initializationTime
        runAfter(times.duration(in: range), at: agent) { cluster in
            // A restored snapshot may have established it meanwhile.
            if server.raft.term == term, server.leadership?.isEstablished == false {
                cluster.established(agent, server)
            }
        }
    }

    /// Starts the leader routines, once all entries of earlier terms are applied.
    private func established(_ agent: Agent, _ server: Server) {
        guard let leadership = server.leadership, !continueIndexes(on: agent, server) else { return }

        if leadership.restoredAt == nil {
            agent.metrics.measure(.leaderBarrier, since: leadership.since, at: now)
        }
        agent.aclCache.tokens.entries.removeAll()
        let isNew = writeSeedKeys(on: agent, server)
        leadership.begin()
        if isNew {
            writeSeedRecords(on: agent)
        }
        guard !leadership.hasEnded else { return }

        restoreProvidedTokens(on: agent, server)
        let duration = now - (leadership.restoredAt ?? leadership.since)
        log(
            .debug,
            AgentLog.Line("agent.server", "successfully established leadership", ["duration": duration]),
            of: agent
        )
    }

    /// Only a new cluster gets them. A cluster that has saved data, or was wiped by a fault, does not.
    ///
    /// - Returns: true for a new cluster.
    private func writeSeedKeys(on agent: Agent, _ server: Server) -> Bool {
        guard !isSeeded, agent.identity.datacenter == agents[0].identity.datacenter else { return false }

        isSeeded = true
        let settings = agents[0].configuration.simulation
        guard server.store.autopilot == nil || settings.copy != nil else { return false }

        for pair in settings.seedKeys {
            propose(.kv(.set, pair), on: agent) { _, _ in }
        }
        return true
    }

    /// These follow the built-in ACLs and the bootstrap entries, which they can refer to and replace.
    private func writeSeedRecords(on agent: Agent) {
        for var command in agents[0].configuration.simulation.seedCommands {
            if case .acl(var change) = command, let token = change.tokens.first, token.createTime == .zeroValue {
                change.tokens[0].createTime = clock(of: agent)
                command = .acl(change)
            }
            propose(command, on: agent) { _, _ in }
        }
    }

    /// The time for which a leader that can't establish its leadership keeps it. Real servers pass it on about 30 times
    /// a second, which would make virtual time very slow.
    private static let handoverDelay = Duration.seconds(1)
    private static let establishmentRetryDelay = Duration.seconds(5)

    /// Stops the leader routines, and transfers the leadership. A server that keeps it tries again, and serves no
    /// consistent reads meanwhile (`consul agent/consul/leader.go leaderLoop`).
    fileprivate func failToEstablish(_ agent: Agent, _ server: Server, since: Instant, _ error: String) {
        log(.error, AgentLog.Line("agent.server", "failed to establish leadership", ["error": error]), of: agent)
        endLeadership(of: server)
        beginLeadership(of: agent, server, since: since)

        runAfter(Self.handoverDelay, at: agent) { [weak waiting = server.leadership] cluster in
            guard waiting?.hasEnded == false else { return }

            cluster.transferLeadership(from: agent, to: nil) { cluster, error in
                guard error != nil else { return }
                let values: AgentLog.Values = ["error": "failed to transfer leadership in 3 attempts"]
                cluster.log(.error, AgentLog.Line("agent.server", "failed to transfer leadership", values), of: agent)
            }
        }
        runAfter(Self.establishmentRetryDelay, at: agent) { [weak waiting = server.leadership] cluster in
            if waiting?.hasEnded == false {
                cluster.established(agent, server)
            }
        }
    }

    /// Restarts the leader routines after a snapshot has replaced the leader's state.
    func reassert(_ agent: Agent, _ server: Server) {
        guard let previous = server.leadership else { return }

        endLeadership(of: server)
        beginLeadership(of: agent, server, since: previous.since)
        server.leadership?.restoredAt = previous.isEstablished ? now : nil
        established(agent, server)
    }

    func beginLeadership(of agent: Agent, _ server: Server, since: Instant) {
        server.blockingQueries = (blockingQueries(on: agent, server), now)
        server.leadership = Leadership(of: agent, server, in: self, since: since) { leader in
            let autopilot = AutopilotRoutine(of: leader)
            let mesh = mesh.routines(leader)
            let first: [any LeaderRoutine] = [
                SessionExpiry(of: leader),
                TombstoneRemoval(of: leader),
                BuiltinACLs(of: leader),
                TokenExpiry(of: leader),
                ACLReplicator(of: leader),
                autopilot,
                ConfigReplicator(of: leader),
            ]

            let last: [any LeaderRoutine] = [
                MemberReconciliation(of: leader, autopilot),
                CoordinateReview(of: leader),
            ]

            return first + mesh.first + last + mesh.last
        }
    }

    func endLeadership(of server: Server) {
        server.lastLogAge = server.oldestLogAge(at: now)
        server.lastACLReplication = server.leadership?.aclReplicator?.status ?? server.lastACLReplication
        server.leadership?.end()
        server.leadership = nil
    }

    /// Passes an applied command to the leader routines and, in the primary datacenter, to the leaders of the other
    /// datacenters.
    func applied(_ command: Command, _ result: CommandResult, on agent: Agent, _ server: Server) {
        if case .session(.delete(let id)) = command {
            heartbeats.ended(id)
        }
        if !providedTokens.isEmpty, case .acl(let change) = command, case .done = result {
            updateProvidedTokens(after: change, on: agent, server)
        }

        server.leadership?.forEachRoutine { $0.applied(command, result) }
        // The leader watches the mesh gateways with consistent reads; any change of a service wakes it.
        if server.store.tables.catalog.indexes.services == server.store.tables.appliedIndex {
            agent.metrics.count(.raftVerifyLeader, at: now)
            agent.metrics.measure(.rpcConsistentRead, since: now, at: now)
        }

        guard case .federation = command,
            server.isLeader,
            agent.isInPrimaryDatacenter
        else {
            return
        }

        for other in serverAgents where other.primaryDatacenter == agent.identity.datacenter && other !== agent {
            if !other.isInPrimaryDatacenter {
                other.server?.leadership?.forEachRoutine { $0.primaryApplied(command) }
            }
        }
    }
}

extension RaftCallbacks {
    static var all: RaftCallbacks {
        RaftCallbacks(changedRole: Cluster.changedRole, applied: Cluster.applied)
    }
}

/// Gives leader routines access to the cluster.
extension Leadership: Leader {
    var now: Instant { cluster.now }
    var clock: Instant { cluster.clock(of: agent) }
    var identity: AgentIdentity { agent.identity }
    var configuration: AgentConfiguration { agent.configuration }
    var acl: ACLSettings { agent.requests.acl }
    var tokens: AgentTokens { agent.tokens }

    var random: SeededRandom {
        get { server.random }
        set { server.random = newValue }
    }

    var store: StateStore { server.store }
    var commitIndex: LogIndex { server.raft.commitIndex }
    var primary: any PrimaryDatacenter { self }

    func inMapOrder<Element>(_ elements: [Element]) -> [Element] {
        cluster.random.workOrders.inMapOrder(elements)
    }

    @discardableResult
    func runAfter(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        let work = ifStillLeading(work)
        return cluster.machines.setTimer(after: delay, at: agent) { _ in work(()) }
    }

    func cancel(_ event: EventID) {
        cluster.machines.cancel(event)
    }

    func duration(of counted: Duration) -> Duration {
        cluster.duration(of: counted, on: agent)
    }

    func propose(_ command: Command, then completion: @escaping Completion<CommandResult>) {
        let completion = ifStillLeading(completion)
        cluster.propose(command, on: agent) { completion($1) }
    }

    func invalidate(session id: String) {
        cluster.invalidate(session: id, on: agent, server)
    }

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line) {
        cluster.log(level, line(), of: agent)
    }

    func measure(_ event: Metric.Event, _ values: [String], since start: Instant) {
        agent.metrics.measure(MetricsKey(event, values), since: start, at: now)
    }

    func revoke(because error: String) {
        if !hasEnded {
            cluster.failToEstablish(agent, server, since: since, error)
        }
    }

    var members: [(identity: AgentIdentity, status: Member.Status)] {
        cluster.agents.compactMap { member in
            guard member.identity.datacenter == identity.datacenter else { return nil }
            let status = cluster.membership.status(of: member, seenBy: agent)
            guard status == .none else { return (member.identity, status) }

            // A lone server that restarts becomes the leader before it has joined its own gossip pool.
            return member === agent ? (member.identity, .alive) : nil
        }
    }

    var knownServers: [AutopilotTracker.KnownServer] { cluster.knownServers(of: agent, server) }
    var group: RaftConfiguration { server.raft.membership.latest }
    var canChangeGroup: Bool { server.raft.canChangeMembership }
    var health: AutopilotTracker { server.autopilot }

    func changeGroup(_ change: MembershipChange, if isNeeded: @escaping (RaftConfiguration) -> Bool) {
        if case .addNonvoter(let id, _) = change, hasUnrelatedLog(id) {
            let message = "fake-consul cannot merge the Raft logs of two servers; let the server with -dev join last"
            return log(.error, AgentLog.Line("agent.server", message, ["id": id.name]))
        }

        cluster.changeGroup(change, by: agent, if: isNeeded)
    }

    /// Returns true if a server belongs to another Raft group, and one of the groups was bootstrapped by `-dev`.
    private func hasUnrelatedLog(_ id: ServerID) -> Bool {
        guard let other = cluster.agentsByServerID[id].map({ cluster.agents[$0] }),
            other.configuration.bootstrapsImplicitly || configuration.bootstrapsImplicitly,
            let members = other.server?.raft.membership.latest.servers
        else {
            return false
        }

        return !members.isEmpty && !members.contains { group.contains($0.id) }
    }

    func checkHealth() {
        cluster.checkHealth(by: agent)
    }

    func forceLeave(_ id: ServerID) {
        guard let number = cluster.agentsByServerID[id] else { return }
        cluster.membership.forceLeave(cluster.agents[number], by: agent, prune: false)
    }
}

/// A leader's calls to the primary datacenter.
extension Leadership: PrimaryDatacenter {
    func readConfigEntries(
        beyond index: UInt64,
        _ completed: @escaping Completion<(entries: [ConfigEntry], index: UInt64)>
    ) {
        let purpose = "ConfigEntry.ListAll"
        let completed = ifStillLeading(completed)
        cluster.read(
            from: agent,
            of: agent.primaryDatacenter,
            as: tokens.replication,
            purpose,
            minIndex: index
        ) { (read) throws(ConsulError) in
            let authorizer = try read.authorizer()
            let entries = read.store.configEntries.list(nil, watch: &read.watch)
            return (entries.filter { $0.isReadable(by: authorizer) }, read.store.configEntries.index)
        } completed: { _, result in
            completed(result.map { (entries: $0.0, index: $0.1) })
        }
    }

    func read(_ records: ReplicatedACLs, _ request: PrimaryACLs.Request, _ completed: @escaping Completion<PrimaryACLs>)
    {
        let (verb, index): (String, UInt64) =
            if case .list(let index) = request { ("List", index) } else { ("BatchRead", 0) }
        let kind = records.kind.rawValue
        let completed = ifStillLeading(completed)
        cluster.read(
            from: agent,
            of: agent.primaryDatacenter,
            as: tokens.replication,
            "ACL.\(kind.prefix(1).uppercased())\(kind.dropFirst())\(verb)",
            minIndex: index,
            maxWait: configuration.queries.defaultTime
        ) { (read) throws(ConsulError) in
            guard read.agent.requests.acl.isEnabled else { throw .aclsDisabled }
            let authorizer = try read.initialAuthorizer()
            try authorizer.require(.read, .acl)
            read.watch.insert(.table(records.table))
            let tables = read.store.acl
            return (
                PrimaryACLs(tables: tables, isRedacted: !authorizer.allows(.write, .acl)), records.index(in: tables)
            )
        } completed: { _, result in
            completed(result.map { $0.0 })
        }
    }
}
