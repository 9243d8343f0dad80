// SPDX-License-Identifier: MIT

/// Handles member events from the gossip pools.
extension Cluster: MembershipDelegate {
    func membersWillChange() {
        writeGossipLog()
        for agent in serverAgents {
            sampleUsage(of: agent)
        }
    }

    func handleLANEvent(_ event: MemberEvent) {
        let subject = agents[event.subject]
        let observer = agents[event.observer]
        if event.isUpdate {
            return react(of: observer, toUpdateOf: subject, wan: false)
        }

        // An event about a client agent has no effect if the observer is not tracked, which is the usual case in a
        // large pool.
        if !observer.isTracked, !subject.identity.isServer, !isMultiProcess {
            return recordInTrace(.saw(agent: event.observer, member: event.subject, event.status))
        }

        if observer.isTracked {
            countMember(subject, seenBy: observer, as: event.status, network: "lan")
            observer.savedEventTime.addLine(at: now)
        }

        updateServers(of: observer, after: subject, became: event.status)
        if subject !== observer {
            membership.knownMembers.record(subject, seenBy: observer, as: event.status, wan: false)
            react(of: observer, to: subject, being: event.status, hasLeaveIntent: event.hasLeaveIntent)
        }
    }

    func handleWANEvent(_ event: MemberEvent) {
        let subject = agents[event.subject]
        let observer = agents[event.observer]
        if event.isUpdate {
            return react(of: observer, toUpdateOf: subject, wan: true)
        }

        countMember(subject, seenBy: observer, as: event.status, network: "wan")
        updateRemoteServers(of: observer, after: subject, became: event.status)

        if subject !== observer {
            logMemberEvent(subject, seenBy: observer, as: event.status, wan: true)
            membership.knownMembers.record(subject, seenBy: observer, as: event.status, wan: true)
        }
    }

    /// Handles a member's new status at an observer: logs it and, on the leader, updates the catalog and the Raft
    /// group.
    private func react(of observer: Agent, to subject: Agent, being status: Member.Status, hasLeaveIntent: Bool) {
        if observer.isTracked {
            logMemberEvent(subject, seenBy: observer, as: status)
        }

        guard let server = observer.server else { return }

        if status == .alive, subject.identity.isServer, server.raft.log.isEmpty {
            if let peer = bootstrapConflict(of: observer) {
                logBootstrapConflict(of: observer, with: peer)
            } else if hasExpectedServers(observer) {
                bootstrapIfComplete(observer)
            }
        }

        server.leadership?.forEachRoutine { $0.memberChanged(subject.identity, to: hasLeaveIntent ? .leaving : status) }
    }

    /// Handles the new tags of a member that stayed alive. The leader treats this like a join, so it immediately
    /// replaces a server that has a new ID.
    private func react(of observer: Agent, toUpdateOf subject: Agent, wan: Bool) {
        let name = wan ? subject.wanMember.name : subject.identity.nodeName
        let network = wan ? "wan" : "lan"
        if observer.configuration.isObserved {
            observer.metrics.count(.serfMember, ["update", network], at: now)
        }

        let loggerName = "agent.\(observer.kind).serf.\(network)"
        log(.info, AgentLog.Line(loggerName, "serf: EventMemberUpdate: \(name)"), of: observer)

        if !wan {
            if subject.identity.isServer, observer.server == nil, !observer.servers.order.contains(subject.number) {
                observer.servers.add(subject.number)
            }
            observer.server?.leadership?.forEachRoutine { $0.memberChanged(subject.identity, to: .alive) }
        }
    }

    /// Returns a member whose settings keep a server from bootstrapping, even if it has failed or left.
    private func bootstrapConflict(of agent: Agent) -> Agent? {
        let expected = agent.configuration.expectedServers
        guard expected > 1 else { return nil }

        return serverAgents.first { peer in
            let other = peer.configuration.server.bootstrapExpect
            let differs = peer.identity.bootstrapsAlone || (other != 0 && other != expected)
            return differs && peer.identity.datacenter == agent.identity.datacenter
                && membership.status(of: peer, seenBy: agent) != .none
        }
    }

    private func logBootstrapConflict(of agent: Agent, with peer: Agent) {
        let message =
            peer.identity.bootstrapsAlone
            ? "Member has bootstrap mode. Expect disabled."
            : "Member has a conflicting expect value. All nodes should expect the same number."
        var member = peer.member
        member.status = membership.status(of: peer, seenBy: agent)
        log(.error, AgentLog.Line("agent.server", message, ["member": member]), of: agent)
    }

    /// Returns true if a server sees all the servers that it waits for.
    private func hasExpectedServers(_ agent: Agent) -> Bool {
        let expected = agent.configuration.expectedServers
        guard expected > 1 else { return false }
        let seen = serverAgents.count { peer in
            peer.identity.datacenter == agent.identity.datacenter
                && membership.status(of: peer, seenBy: agent) == .alive
        }
        return seen >= expected
    }

    /// Logs a member's new status as serf does. For a server, also logs that the agent adds or removes it.
    func logMemberEvent(
        _ subject: Agent,
        seenBy observer: Agent,
        as status: Member.Status,
        wan: Bool = false
    ) {
        guard observer.configuration.isObserved else { return }

        let event: String
        switch status {
        case .alive: event = "Join"
        case .failed: event = "Failed"
        case .left: event = "Leave"
        case .none: event = "Reap"
        case .leaving: return
        }

        let identity = subject.identity
        let name = identity.nodeName + (wan ? ".\(identity.datacenter)" : "")
        let serfMessage = "serf: EventMember\(event): \(name) \(identity.address)"
        log(
            .info,
            AgentLog.Line("agent.\(observer.kind).serf.\(wan ? "wan" : "lan")", serfMessage),
            of: observer
        )

        guard identity.isServer, !wan else { return }

        let isNew = status == .alive
        let message =
            if observer.identity.isServer {
                isNew ? "Adding LAN server" : "Removing LAN server"
            } else {
                isNew ? "adding server" : "removing server"
            }

        let server = "\(name) (Addr: tcp/\(identity.serverAddress)) (DC: \(identity.datacenter))"
        log(.info, AgentLog.Line("agent.\(observer.kind)", message, ["server": server]), of: observer)
    }

    /// Updates an agent's list of servers after its view of a member of its pool has changed.
    private func updateServers(of observer: Agent, after subject: Agent, became status: Member.Status) {
        record(.saw(agent: observer.number, member: subject.number, status))
        // A leaving server still responds, so it stays in the list.
        guard subject.identity.isServer, subject !== observer, status != .leaving else { return }
        watchPeriodicCalls()

        if subject.identity.datacenter == observer.identity.datacenter {
            guard observer.server == nil else { return }

            if status == .alive {
                let isFirst = observer.servers.isEmpty
                observer.servers.add(subject.number)
                serverCameUp(at: observer, isFirst: isFirst)
            } else {
                observer.servers.remove(subject.number)
            }
        }
    }

    /// Updates the lists of servers for an agent that restarts in the other role. Gossip announces a new server.
    func adoptRole(of agent: Agent) {
        updateServerAgents()
        guard !agent.identity.isServer else { return }

        for observer in agents {
            observer.servers.remove(agent.number)
            if observer.remoteServers[agent.identity.datacenter] != nil {
                updateRemoteServers(of: observer, after: agent, became: .none)
            }
        }
    }

    /// Updates a server's list of remote servers after its view of one has changed.
    func updateRemoteServers(of observer: Agent, after subject: Agent, became status: Member.Status) {
        let datacenter = subject.identity.datacenter
        guard observer.server != nil, datacenter != observer.identity.datacenter else { return }

        switch status {
        case .alive:
            addRemoteServer(subject, at: observer)
        case .failed:
            observer.remoteServers[datacenter]?.failed(subject.number)
        case .leaving:
            break
        case .none, .left:
            observer.remoteServers[datacenter]?.remove(subject.number)
            if observer.remoteServers[datacenter]?.isEmpty == true {
                observer.remoteServers[datacenter] = nil
            }
        }

        recordStatus(of: datacenter, at: observer)
    }

    /// Bootstraps a new cluster once all expected servers are present: each starts with the same members. If a peer has
    /// a log and is past its first term, the cluster already exists, and its leader adds this server
    /// (`consul agent/consul/server_serf.go maybeBootstrap`).
    func bootstrapIfComplete(_ agent: Agent) {
        guard let server = agent.server, server.raft.log.isEmpty, bootstrapConflict(of: agent) == nil else { return }

        let expected = agent.configuration.expectedServers
        let peers = serverAgents.filter { peer in
            peer.identity.datacenter == agent.identity.datacenter
                && (peer === agent || membership.status(of: peer, seenBy: agent) == .alive)
        }

        if peers.compactMap(\.server).contains(where: { !$0.raft.log.isEmpty && $0.raft.term > 1 }) {
            return
        }

        guard peers.count >= expected else { return bootstrap(agent, after: .seconds(1)) }

        let members = peers.compactMap { peer in
            peer.server.map {
                RaftServer(suffrage: .voter, id: $0.id, address: peer.identity.serverAddress)
            }
        }

        withRaft(agent) { try? $0.bootstrap(RaftConfiguration(servers: members)) }
    }

    func bootstrap(_ agent: Agent, after delay: Duration) {
        machines.schedule(at: now + delay, on: agent.machine) { cluster in
            cluster.bootstrapIfComplete(agent)
        }
    }

    /// A member that comes back within this time counts as flapping (serf's `FlapTimeout`).
    private static let flapTimeout = Duration.seconds(60)

    /// Updates an observer's metrics for a member's new status.
    private func countMember(
        _ subject: Agent,
        seenBy observer: Agent,
        as status: Member.Status,
        network: String
    ) {
        guard observer.configuration.isObserved else { return }
        // An agent's own start is counted when its process starts.
        if subject === observer {
            return
        }

        let isLAN = network == "lan"
        switch status {
        case .alive:
            observer.metrics.count(.serfMember, ["join", network], at: now)
            observer.metrics.set(isLAN ? .inLAN : .inWAN, true, at: now)
            if isLAN,
                let failed = observer.metrics.failures[subject.number],
                now - failed < Self.flapTimeout
            {
                observer.metrics.count(.serfMember, ["flap", network], at: now)
            }
        case .failed:
            observer.metrics.count(.serfMember, ["failed", network], at: now)
            if isLAN {
                observer.metrics.failures[subject.number] = now
            }
        case .left:
            observer.metrics.count(.serfMember, ["left", network], at: now)
        case .none, .leaving:
            return
        }

        if !observer.configuration.isDevMode {
            observer.metrics.measure(MetricsKey(.serfSnapshotLine, [network]), since: now, at: now)
        }
    }
}
