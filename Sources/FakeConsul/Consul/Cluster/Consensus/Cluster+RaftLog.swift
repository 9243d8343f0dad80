// SPDX-License-Identifier: MIT

/// The log lines of Raft nodes, as `hashicorp/raft` writes them. Scripts wait for some of them.
extension Cluster {
    func logRaftStart(of agent: Agent, _ server: Server) {
        guard agent.configuration.isObserved else { return }

        let membership = server.raft.membership
        let servers = membership.latest.servers.map(\.goText).joined(separator: " ")
        logRaft(
            .info,
            "initial configuration",
            ["index": membership.latestIndex, "servers": "[\(servers)]"],
            of: agent
        )

        logRole(.follower, term: server.raft.term, of: agent, server)
    }

    func logRole(_ role: RaftRole, term: Term, of agent: Agent, _ server: Server) {
        guard agent.configuration.isObserved else { return }

        let node = FormattedLogValue("Node at \(agent.identity.serverAddress) [\(role.name)]", json: .object([]))
        switch role {
        case .follower:
            logRaft(
                .info,
                "entering follower state",
                ["follower": node, "leader-address": "", "leader-id": ""],
                of: agent
            )
        case .candidate:
            if server.countedRole == .candidate {
                logRaft(.warn, "Election timeout reached, restarting election", of: agent)
            } else if server.raft.isTransferCandidate {
                logDialWithoutLeader(of: agent)
            } else {
                let leader = server.lastLeader
                let address = server.raft.membership.latest.servers.first { $0.id == leader }?.address
                logRaft(
                    .warn,
                    "heartbeat timeout reached, starting election",
                    ["last-leader-addr": address ?? "", "last-leader-id": leader?.name ?? ""],
                    of: agent
                )
            }

            logRaft(.info, "entering candidate state", ["node": node, "term": term], of: agent)
        case .leader:
            let votes = server.raft.membership.latest.quorum
            logRaft(.info, "election won", ["term": term, "tally": votes], of: agent)
            logRaft(.info, "entering leader state", ["leader": node], of: agent)
        }
    }

    func logRaft(
        _ level: LogLevel,
        _ message: String,
        _ values: @autoclosure () -> AgentLog.Values = [:],
        of agent: Agent
    ) {
        guard agent.configuration.isObserved else { return }

        var line = AgentLog.Line("agent.server.raft", message, values())
        line.hasBareValues = true
        log(level, line, of: agent)
    }

    /// Updates the gauges that depend on a server's role.
    func recordRole(_ role: RaftRole, of agent: Agent, _ server: Server, at time: Instant) {
        server.countedRole = role
        agent.metrics.set(.leading, role == .leader, at: time)
        server.leaderGauge.changed(to: role == .leader, at: time)
        server.expiryGauge.changed(to: role == .leader && agent.configuration.connect.isEnabled, at: time)
    }

    func countRole(_ role: RaftRole, of agent: Agent, _ server: Server) {
        let others = server.raft.membership.latest.servers
            .compactMap { agentsByServerID[$0.id] }
            .map { agents[$0] }
            .filter { $0 !== agent && isReachable($0, by: agent) }

        let earlier = server.countedRole
        recordRole(role, of: agent, server, at: now)
        countContacts(of: agent)

        switch role {
        case .leader:
            agent.metrics.count(.raftStateLeader, at: now)
            countPeers(of: server)
            for other in others {
                other.metrics.count(.rpcRaftHandoff, by: 2, at: now)
                other.metrics.count(.rpcAcceptConnection, by: 2, at: now)
            }
        case .candidate:
            agent.metrics.count(.raftStateCandidate, at: now)
            if earlier == .follower && !server.raft.isTransferCandidate {
                agent.metrics.count(.raftHeartbeatTimeout, at: now)
            }

            if !others.isEmpty {
                agent.metrics.measure(.raftElectSelf, since: now, at: now)
                if server.raft.preVote == .enabled {
                    agent.metrics.measure(.raftPreElectSelf, since: now, at: now)
                }
            }

            for other in others {
                other.metrics.measure(.raftRequestVote, since: now, at: now)
            }
        case .follower:
            agent.metrics.count(.raftStateFollower, at: now)
        }
    }

    /// Counts the write-ahead log's writes other than entries: the current term, and the term and candidate of a vote.
    func countStorage(of effect: RaftEffect<Command>, on agent: Agent) {
        guard case .persistVote(_, let votedFor) = effect, logFormat(of: agent) == .wal else { return }
        agent.metrics.count(.walStatistics, ["stable_sets"], by: votedFor == nil ? 1 : 3, at: now)
    }

    /// Records which followers get a server's heartbeats from now on.
    func countContacts(of agent: Agent) {
        guard agent.configuration.isObserved, let server = agent.server else { return }

        let isLeading = server.countedRole == .leader && links[agent.machine] == .running
        let peers = (isLeading ? server.raft.membership.latest.servers.map(\.id) : []).filter { id in
            id != server.id && agentsByServerID[id].map { isReachable(agents[$0], by: agent) } == true
        }
        agent.metrics.setContacts(peers, at: now)
        agent.metrics.set(.leadingOthers, !peers.isEmpty, at: now)
    }

    func countPeers(of server: Server) {
        server.raftPeers = (server.raft.membership.latest.servers.count, now)
    }

    /// Measures the time from a proposal until its entry is applied.
    func countCommit(by leader: Agent, since start: Instant) {
        leader.metrics.measure(.raftCommitTime, since: start, at: now)
        leader.metrics.measure(.raftDispatchLog, since: now - leader.faults.diskLatency, at: now)
        leader.metrics.measure(.raftEnqueue, since: now, at: now)
        leader.metrics.lastWrite = now
    }

    func count(_ command: Command, index: LogIndex, on agent: Agent, _ server: Server) {
        guard agent.configuration.isObserved else { return }

        agent.metrics.measure(.raftFSMApply, since: now, at: now)
        if !server.isLeader {
            agent.metrics.measure(.raftAppendEntriesStore, since: now - agent.faults.diskLatency, at: now)
            agent.metrics.measure(.raftAppendEntriesProcess, since: now, at: now)
        }

        for key in command.metrics(at: index, in: server.store) {
            agent.metrics.measure(key, since: now, at: now)
        }
    }

    func countRestore(on leader: Agent) {
        leader.metrics.count(.raftRestore, at: now)
        leader.metrics.measure(.raftRestoreUserSnapshot, since: now, at: now)
        countLogRemoval(on: leader)
    }

    /// Counts a snapshot that a follower has installed, also on its leader.
    func countInstalledSnapshot(on agent: Agent, _ server: Server) {
        agent.metrics.measure(.raftInstallSnapshot, since: now - agent.faults.diskLatency, at: now)
        countLogRemoval(on: agent)
        guard let leader = server.raft.leader.flatMap({ agentsByServerID[$0] }) else { return }

        for event in [Metric.Event.raftSendSnapshot, .raftSendSnapshotByName] {
            agents[leader].metrics.measure(MetricsKey(event, [server.id.name]), since: now, at: now)
        }
    }

    private func countLogRemoval(on agent: Agent) {
        if logFormat(of: agent) == .wal {
            agent.metrics.measure(.raftRemoveOldLogs, since: now, at: now)
        }
    }

    func countSnapshot(of agent: Agent) {
        let steps: [Metric.Event] = [
            .raftTakeSnapshot, .raftFSMSnapshot, .raftSnapshotCreate, .raftSnapshotPersist, .fsmPersist,
            .raftCompactLogs,
        ]

        for metric in steps {
            agent.metrics.measure(metric, since: now, at: now)
        }
    }
}
